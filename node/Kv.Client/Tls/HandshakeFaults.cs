using System.Security.Authentication;

namespace Kv.Client.Tls;

/// <summary>SslStream reports every failed handshake as "Authentication failed, see inner exception", even if our own
/// validation callback has thrown the reason.</summary>
public static class HandshakeFaults
{
    /// <summary>Returns the reason behind a failed handshake, and any other exception as it is.</summary>
    public static Exception CauseOf(Exception fault) =>
        fault is AuthenticationException ? fault.GetBaseException() : fault;
}
