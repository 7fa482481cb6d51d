using System.Security.Cryptography;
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

    /// <summary>How long the first attempt to reach the members may take.</summary>
    public TimeSpan AnswerTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The limits of all attempts. A command runs at a low priority, so on a busy machine its own start can
    /// use up a limit.</summary>
    internal TimeSpan[] AnswerTimeouts => [AnswerTimeout, AnswerTimeout * 2, AnswerTimeout * 4, AnswerTimeout * 8];

    internal static bool IsTimeout(RpcException fault) => fault.StatusCode == StatusCode.DeadlineExceeded ||
        fault.Status.DebugException?.InnerException is TimeoutException;

    /// <summary>Returns the likely cause if the first call to an endpoint has not reached it, or else null.</summary>
    internal string? ExplainConnection(RpcException fault, Uri endpoint) =>
        fault.Status.DebugException is { } cause && !IsTimeout(fault)
            ? ConnectionHint.For(cause, endpoint, hasCertificate: CertificateFile is not null)
            : null;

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
        string? authorities = CaFile is null ? null : UserFile.ReadText(CaFile);
        if (authorities?.Contains("BEGIN CERTIFICATE", StringComparison.Ordinal) == false)
            throw new CommandFailedException($"--cacert: {CaFile} holds no certificate in PEM format");
        try
        {
            return ChannelTls.CreateOptions(authorities, own);
        }
        catch (Exception fault) when (fault is ArgumentException or CryptographicException)
        {
            throw new CommandFailedException(
                "cannot use the TLS files: --cacert, --cert and --key must be PEM files, and the key must be the "
                + "certificate's RSA or ECDSA key, without a password");
        }
    }
}
