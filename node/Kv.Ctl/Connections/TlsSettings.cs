using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using Kv.Grpc.Tls;

namespace Kv.Ctl.Connections;

/// <summary>The certificates that the client trusts and presents.</summary>
internal sealed class TlsSettings
{
    private readonly TrustAnchors? _anchors;
    private readonly SslStreamCertificateContext? _identity;
    private readonly bool _forbidsPlainText;

    public TlsSettings(Arguments flags, CredentialFlags names)
    {
        _forbidsPlainText = !flags.IsOn(names.PlainText);
        string? certificate = ReadFile(flags, names.Certificate);
        string? key = ReadFile(flags, names.Key);
        if (certificate is null != key is null)
        {
            throw CommandException.BadArguments("KeyFile and CertFile must both be present"
                + $"[key: {flags.Text(names.Key)}, cert: {flags.Text(names.Certificate)}]");
        }

        try
        {
            _anchors = ReadFile(flags, names.Authority) is { } pem ? TrustAnchors.FromPem(pem) : null;
            if (certificate is null)
                return;
            var chain = new X509Certificate2Collection();
            chain.ImportFromPem(certificate);
            _identity = SslStreamCertificateContext.Create(
                X509Certificate2.CreateFromPem(certificate, key), chain, offline: true);
        }
        catch (Exception failure) when (failure is CryptographicException or ArgumentException)
        {
            throw CommandException.BadArguments($"tls: cannot load the certificates: {failure.Message}");
        }
    }

    public bool SkipsVerification { get; init; }

    /// <summary>The name that server certificates must have; null for the host of each endpoint.</summary>
    public string? ServerName { get; init; }

    /// <summary>Whether endpoints without a scheme use TLS.</summary>
    public bool IsRequested => _forbidsPlainText || _anchors is not null || _identity is not null || SkipsVerification;

    public SslClientAuthenticationOptions CreateOptions(string host) => new()
    {
        CertificateChainPolicy = _anchors?.NewPolicy()
            ?? new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true },
        ClientCertificateContext = _identity,

        // Throwing, unlike returning false, brings the reason into the error message.
        RemoteCertificateValidationCallback = (_, certificate, chain, errors) =>
            FindFault(ServerName ?? host, certificate as X509Certificate2, chain, errors) is { } fault
                && !SkipsVerification ? throw new AuthenticationException(fault) : true,
    };

    private string? FindFault(string host, X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors)
    {
        if (certificate is null || chain is null)
            return "tls: the server sent no certificate";
        if (!CertificateNames.AreFor(certificate, host))
            return $"x509: certificate is not valid for {host}";
        if (_anchors is not null)
            return _anchors.FindFault(certificate, chain, CertificateUse.Serving);
        return errors.HasFlag(SslPolicyErrors.RemoteCertificateChainErrors)
            ? "x509: certificate signed by unknown authority, or expired"
            : null;
    }

    private static string? ReadFile(Arguments flags, Flag flag)
    {
        if (!flags.Has(flag))
            return null;
        string path = flags.Text(flag);
        if (path.Length == 0)
            throw CommandException.BadArguments($"empty string is passed to --{flag.Name} option");
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            throw CommandException.BadArguments(FileError.Describe(path, failure));
        }
    }
}
