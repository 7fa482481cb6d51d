using System.CommandLine;
using System.Globalization;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags that say how to reach a running cluster. etcdctl's variables are their defaults.</summary>
/// <param name="purpose">Makes --endpoints optional, and says in its help text what it is for; null if it is
/// required.</param>
internal sealed class ClusterOptions(string? purpose = null)
{
    private readonly Option<string> _endpoints = new("--endpoints")
    {
        Description = "comma-separated client URLs of the members"
            + (purpose is null ? " (default: $ETCDCTL_ENDPOINTS)" : $", {purpose}"),
    };

    private readonly Option<string?> _authority = new("--cacert")
    {
        Description = "CA bundle for verifying the members (default: $ETCDCTL_CACERT, or the system's roots)",
    };

    private readonly Option<string?> _certificate = new("--cert")
    {
        Description = "client certificate to present to the members (default: $ETCDCTL_CERT)",
    };

    private readonly Option<string?> _key = new("--key")
    {
        Description = "private key for --cert (default: $ETCDCTL_KEY)",
    };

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

    public ClusterAccess Read(ParseResult parsed)
    {
        var access = new ClusterAccess
        {
            ClusterId = ReadClusterId(parsed.GetValue(_cluster)),
            CaFile = parsed.GetValue(_authority) ?? Variable("ETCDCTL_CACERT"),
            CertificateFile = parsed.GetValue(_certificate) ?? Variable("ETCDCTL_CERT"),
            KeyFile = parsed.GetValue(_key) ?? Variable("ETCDCTL_KEY"),
            Login = UserLogin.FromEnvironment(),
        };
        bool hasTls = access.CaFile is not null || access.CertificateFile is not null;
        string endpoints = parsed.GetValue(_endpoints) ?? DefaultEndpoints();
        return access with { Endpoints = [.. FlagItems.Split(endpoints).Select(each => ToUrl(each, hasTls))] };
    }

    // A restore must work while the cluster is down, also in a shell that is set up for etcdctl.
    private string DefaultEndpoints()
    {
        if (purpose is not null)
            return "";
        return Variable("ETCDCTL_ENDPOINTS")
            ?? throw new CommandFailedException("name the members with --endpoints or ETCDCTL_ENDPOINTS");
    }

    private static Uri ToUrl(string endpoint, bool hasTls)
    {
        bool hasScheme = endpoint.Contains("://", StringComparison.Ordinal);
        string text = hasScheme ? endpoint : $"{(hasTls ? "https" : "http")}://{endpoint}";
        return Uri.TryCreate(text, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https"
            ? url
            : throw new CommandFailedException($"--endpoints: '{endpoint}' is not a valid client URL");
    }

    private static string? Variable(string name) =>
        Environment.GetEnvironmentVariable(name) is { Length: > 0 } value ? value : null;
}
