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
        // Only the innermost exception has a useful message.
        Exception cause = fault.GetBaseException();
        CertificateRefusedException? shown =
            cause is CertificateRefusedException { HasCertificate: true } refused ? refused : null;
        return new TlsRejection(remote, serverName, cause.Message, shown);
    }
}
