using System.Net.Sockets;
using System.Security.Authentication;

namespace Kv.Client;

/// <summary>Names the likely cause of a failed first call. A server that refuses a certificate may just close the
/// connection, and .NET then reports whichever of its parts noticed that first.</summary>
public static class ConnectionHint
{
    /// <param name="hasCertificate">Whether the client has a certificate to present.</param>
    public static string For(Exception fault, Uri endpoint, bool hasCertificate)
    {
        Exception cause = fault.GetBaseException();
        var stage = (fault as HttpRequestException)?.HttpRequestError;
        bool explainsItself = cause is TimeoutException or OperationCanceledException or UntrustedServerException
            || (cause is SocketException
                && stage is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError);
        if (explainsItself)
            return cause.Message;
        if (endpoint.Scheme != Uri.UriSchemeHttps)
            return "the server closed the connection or does not answer in gRPC; if it uses TLS, use https://";

        string certificate = hasCertificate
            ? "it may not accept the client certificate, and its log then says why"
            : "it may require a client certificate (--cert and --key)";
        return stage == HttpRequestError.SecureConnectionError
            ? $"the TLS handshake failed; the server may not use TLS on this port, or {certificate}"
            : $"the server closed the connection; {certificate}";
    }
}

/// <summary>Thrown while a server's certificate is verified, to bring the reason into the error message.</summary>
public sealed class UntrustedServerException(string reason) : AuthenticationException(reason);
