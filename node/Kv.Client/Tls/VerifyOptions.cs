namespace Kv.Client.Tls;

/// <summary>The conditions under which a certificate is verified.</summary>
public sealed record VerifyOptions(CertificateUse Use)
{
    /// <summary>Set when an open connection is checked again, because expiry does not end a connection.</summary>
    public bool IgnoresDates { get; init; }

    /// <summary>Returns the error for a revoked certificate, and null for any other.</summary>
    public Func<ParsedCertificate, string?>? FindRevocation { get; init; }
}
