using System.CommandLine;
using Kv.Backup;
using Kv.Primitives;

namespace Kv.Tools.Commands;

/// <summary>The flags that say how to reach a store.</summary>
/// <param name="role">For a command's second store, the prefix of its flags and environment variables.</param>
internal sealed class StoreOptions(string? role = null)
{
    private readonly Option<string?> _s3Endpoint = Text(
        role,
        "s3-endpoint",
        "URL of an S3-compatible service (default: AWS_ENDPOINT_URL, or AWS); credentials are read from "
        + "AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY");

    private readonly Option<string?> _region = Text(role, "s3-region", "S3 region (default: AWS_REGION, or us-east-1)");

    private readonly Option<string?> _addressing = Text(
        role, "s3-addressing", "path or virtual-host (default: path with --s3-endpoint, otherwise virtual-host)");

    private readonly Option<string?> _kmsKey = Text(role, "s3-kms-key", "KMS key for server-side encryption");

    private readonly Option<string?> _gcsEndpoint = Text(
        role, "gcs-endpoint", "URL of Google Cloud Storage (default: https://storage.googleapis.com)");

    private readonly Option<string?> _account = Text(role, "azure-account", "name of the Azure storage account");

    private readonly Option<string?> _azureEndpoint = Text(
        role, "azure-endpoint", "URL of the account's blob service (default: https://ACCOUNT.blob.core.windows.net)");

    public Command AddTo(Command command)
    {
        foreach (Option option in new[]
            { _s3Endpoint, _region, _addressing, _kmsKey, _gcsEndpoint, _account, _azureEndpoint })
        {
            command.Options.Add(option);
        }

        return command;
    }

    public StoreSettings Read(ParseResult parsed, StoreLocation location)
    {
        Option<string?> option = location.Scheme switch
        {
            "gs" => _gcsEndpoint,
            "azblob" => _azureEndpoint,
            _ => _s3Endpoint,
        };
        string prefix = role is null ? "" : role.ToUpperInvariant() + "_";
        var settings = new StoreSettings { Variables = name => Environment.GetEnvironmentVariable(prefix + name) };
        string? endpoint = parsed.GetValue(option) ?? (location.Scheme == "s3"
            ? settings.Variable("AWS_ENDPOINT_URL_S3") ?? settings.Variable("AWS_ENDPOINT_URL")
            : null);
        endpoint = endpoint is null ? null : UrlLogins.RemoveFrom(endpoint);
        bool isUrl = Uri.TryCreate(endpoint, UriKind.Absolute, out Uri? url) && url.Scheme is "http" or "https";
        if (endpoint is not null && !isUrl && location.Scheme != "file")
            throw new CommandFailedException($"{option.Name}: '{endpoint}' is not an HTTP or HTTPS URL");
        return settings with
        {
            Endpoint = endpoint,
            Region = parsed.GetValue(_region),
            IsVirtualHost = parsed.GetValue(_addressing) switch
            {
                null => null,
                "path" => false,
                "virtual-host" => true,
                _ => throw new CommandFailedException($"{_addressing.Name} must be path or virtual-host"),
            },
            KmsKey = parsed.GetValue(_kmsKey),
            Account = parsed.GetValue(_account),
        };
    }

    private static Option<string?> Text(string? role, string name, string description) => role is null
        ? new($"--{name}") { Description = description }
        : new($"--{role}-{name}") { Description = $"like --{name}, for --{role}" };
}
