using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;
using Kv.Files;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>How a command reaches a running cluster.</summary>
public record ClusterAccess
{
    /// <summary>Client URLs of members.</summary>
    public IReadOnlyList<Uri> Endpoints { get; init; } = [];

    /// <summary>The expected cluster ID. 0 accepts any ID, as long as all members agree.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>Paths of PEM files. If null, the system's CAs are trusted and no client certificate is sent.</summary>
    public string? CaFile { get; init; }

    public string? CertificateFile { get; init; }

    public string? KeyFile { get; init; }

    public UserLogin? Login { get; init; }

    /// <summary>Reads the TLS files again each time.</summary>
    internal ClientChannel Connect(Uri endpoint)
    {
        GrpcChannelOptions options = endpoint.Scheme == Uri.UriSchemeHttps ? ReadTls() : new GrpcChannelOptions();
        options.MaxReceiveMessageSize = null; // Values are as large as the members' --max-request-bytes allows.
        return new ClientChannel(endpoint, options);
    }

    private GrpcChannelOptions ReadTls()
    {
        KeyCertificatePair? own = (CertificateFile, KeyFile) switch
        {
            ({ } certificate, { } key) =>
                new KeyCertificatePair(UserFile.ReadText(certificate), UserFile.ReadText(key)),
            (null, null) => null,
            _ => throw new CommandFailedException("--cert and --key must be used together"),
        };
        return ChannelTls.CreateOptions(CaFile is { } file ? UserFile.ReadText(file) : null, own);
    }
}
