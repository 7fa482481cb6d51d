using System.Net;

namespace Kv.Server.Tls;

/// <summary>The details logged for a rejected TLS connection.</summary>
/// <param name="ServerName">The host that the client requested (SNI); empty if it sent none.</param>
/// <param name="Certificate">The rejected certificate's details, if the client presented one.</param>
internal sealed record TlsRejection(
    EndPoint? Remote, string ServerName, string Reason, CertificateRefusedException? Certificate = null)
{
    public static TlsRejection Of(EndPoint? remote, string serverName, Exception fault)
    {
        if (fault is CertificateRefusedException refused)
            return new TlsRejection(remote, serverName, fault.Message, refused.HasCertificate ? refused : null);

        // Only the innermost exception has a useful message.
        while (fault.InnerException is { } inner)
            fault = inner;
        return new TlsRejection(remote, serverName, fault.Message);
    }
}
