using System.Runtime.CompilerServices;
using System.Text;

namespace Kv.Operator.Problems;

/// <summary>A piece of advice that is written once, and has two forms: plain text for the status, and Markdown for
/// the manual. Write it as an interpolated string, such as <c>$"Raise {Code("spec.replicas")}."</c>.</summary>
/// <remarks>The compiler turns such a string into calls of the constructor and the two Append methods.</remarks>
[InterpolatedStringHandler]
internal sealed class AdviceText(int literalLength, int formattedCount)
{
    /// <summary>In a command within the advice, this word stands for the cluster's name and namespace.</summary>
    private const string ClusterPlaceholder = "NAME";

    private readonly StringBuilder _plain = new(literalLength + formattedCount);
    private readonly StringBuilder _markdown = new(literalLength + formattedCount);

    public string Plain => _plain.ToString();

    public string Markdown => _markdown.ToString();

    /// <summary>Puts the arguments that name a cluster, such as <c>demo -n shop</c>, into the advice.</summary>
    public static string Fill(string advice, string arguments) =>
        advice.Replace(ClusterPlaceholder, arguments, StringComparison.Ordinal);

    public static AdviceText Code(string text) => Of(text, $"`{text}`");

    public static AdviceText Bold(string text) => Of(text, $"**{text}**");

    /// <summary>Makes a link. The plain text has only the link's text.</summary>
    /// <param name="page">The path of the linked page, relative to the folder docs.</param>
    public static AdviceText Link(string text, string page) => Of(text, $"[{text}]({page})");

    /// <inheritdoc cref="Link(string, string)"/>
    public static AdviceText Link(AdviceText text, string page) => Of(text.Plain, $"[{text.Markdown}]({page})");

    /// <summary>Makes a link to an alert's runbook, with the alert's name as the link's text.</summary>
    public static AdviceText Runbook(string alert) => Link(alert, RunbookPage(alert));

    public static string RunbookPage(string alert) => $"../charts/kv-operator/runbooks/{alert}.md";

    public void AppendLiteral(string text)
    {
        _plain.Append(text);
        _markdown.Append(text);
    }

    public void AppendFormatted(AdviceText part)
    {
        _plain.Append(part._plain);
        _markdown.Append(part._markdown);
    }

    private static AdviceText Of(string plain, string markdown)
    {
        var text = new AdviceText(markdown.Length, formattedCount: 0);
        text._plain.Append(plain);
        text._markdown.Append(markdown);
        return text;
    }
}
