using System.Reflection;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Operator.StatusPage;

/// <summary>Holds the status page's inline style sheet and script. The Content-Security-Policy allows only these two,
/// by their hashes, so injected content cannot run or load anything.</summary>
internal static class PageAssets
{
    private static readonly string StyleText = Read("status.css");
    private static readonly string ScriptText = Read("status.js");

    /// <summary>The page's style element. The style sheet and the script come from embedded resources, and are the only
    /// unescaped markup that does not come from a string literal.</summary>
    public static Markup Style { get; } = Markup.OfConstant("<style>", StyleText, "</style>");

    public static Markup Script { get; } = Markup.OfConstant("<script>", ScriptText, "</script>");

    /// <summary>The Content-Security-Policy header.</summary>
    public static string Policy { get; } =
        $"default-src 'none'; style-src '{HashOf(StyleText)}'; script-src '{HashOf(ScriptText)}'; " +
        "connect-src 'self'; img-src data:; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

    /// <summary>Reads the status page's style sheet or script from the assembly's embedded resources.</summary>
    private static string Read(string name)
    {
        Assembly assembly = typeof(PageAssets).Assembly;
        using Stream stream = assembly.GetManifestResourceStream($"Kv.Operator.StatusPage.{name}")
            ?? throw new InvalidOperationException($"The embedded resource {name} is missing.");
        using var reader = new StreamReader(stream, Encoding.UTF8);
        return reader.ReadToEnd();
    }

    private static string HashOf(string text) =>
        $"sha256-{Convert.ToBase64String(SHA256.HashData(Encoding.UTF8.GetBytes(text)))}";
}
