using System.CommandLine;
using System.Globalization;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags that say how to reach a running cluster.</summary>
/// <param name="purpose">Makes --endpoints optional, and says in its help text what it is for; null if it is
/// required.</param>
internal sealed class ClusterOptions(string? purpose = null)
{
    private readonly Option<string> _endpoints = new("--endpoints")
    {
        Description = $"comma-separated client URLs of the members{(purpose is null ? "" : $", {purpose}")}",
        Required = purpose is null,
    };

    private readonly Option<string?> _authority = new("--cacert")
    {
        Description = "CA bundle for verifying the members (default: the system's roots)",
    };

    private readonly Option<string?> _certificate = new("--cert")
    {
        Description = "client certificate to present to the members",
    };

    private readonly Option<string?> _key = new("--key") { Description = "private key for --cert" };

    private readonly Option<string?> _cluster = new("--cluster-id")
    {
        Description = "expected cluster ID, in hexadecimal"
            + (purpose is null ? "" : "; only its timelines and those that it continues are considered"),
    };

    /// <returns>0 if there is no text.</returns>
    public static ulong ReadClusterId(string? text)
    {
        if (string.IsNullOrEmpty(text))
            return 0;
        return ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong id)
            ? id
            : throw new CommandFailedException($"--cluster-id: '{text}' is not a hexadecimal cluster ID");
    }

    public Command AddTo(Command command)
    {
        foreach (Option option in new Option[] { _endpoints, _authority, _certificate, _key, _cluster })
            command.Options.Add(option);
        return command;
    }

    public ClusterAccess Read(ParseResult parsed) => new()
    {
        Endpoints = ReadEndpoints(parsed.GetValue(_endpoints) ?? ""),
        ClusterId = ReadClusterId(parsed.GetValue(_cluster)),
        CaFile = parsed.GetValue(_authority),
        CertificateFile = parsed.GetValue(_certificate),
        KeyFile = parsed.GetValue(_key),
        Login = UserLogin.FromEnvironment(),
    };

    private static Uri[] ReadEndpoints(string text) =>
    [
        .. FlagItems.Split(text).Select(each =>
            Uri.TryCreate(each, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
                ? url
                : throw new CommandFailedException($"--endpoints: '{each}' is not a valid client URL")),
    ];
}
