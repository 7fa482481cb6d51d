namespace Kv.Client.Tls;

/// <summary>The result of verifying a certificate.</summary>
/// <param name="Fault">Why the certificate is refused, in Go's words where Go has some. Null if it is trusted.</param>
/// <param name="Path">The certificates from the leaf to a trust anchor. Empty if the certificate is refused.</param>
public sealed record ChainVerdict(string? Fault, IReadOnlyList<ParsedCertificate> Path)
{
    public static ChainVerdict Refused(string fault) => new(fault, []);
}
