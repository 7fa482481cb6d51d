using System.Net.Sockets;
using System.Security.Authentication;
using Grpc.Core;

namespace Kv.Operator.Members;

/// <summary>Describes why the operator got no response from a member. The same problem must always give the same text,
/// because each change of the text rewrites the status and starts another reconcile.</summary>
/// <param name="Reason">One of this type's constants, which a status condition gives as its reason.</param>
/// <param name="Text">The cause and what to check, in whole sentences.</param>
public sealed record ConnectionFailure(string Reason, string Text)
{
    public const string TlsError = "TlsError";
    public const string ConnectionRefused = "ConnectionRefused";
    public const string ConnectionClosed = "ConnectionClosed";
    public const string Timeout = "Timeout";
    public const string DnsError = "DnsError";
    public const string NetworkError = "NetworkError";

    /// <summary>Finds the network or TLS problem behind a failed call. Returns null if the connection worked, and the
    /// member itself responded with the error.</summary>
    public static ConnectionFailure? Of(MemberEndpoint member, RpcException failure)
    {
        List<Exception> causes = [];
        for (Exception? each = failure.Status.DebugException; each is not null; each = each.InnerException)
            causes.Add(each);

        if (failure.StatusCode == StatusCode.DeadlineExceeded || causes.Exists(each => each is TimeoutException))
            return TimedOut();
        if (causes.Exists(each => each is AuthenticationException))
        {
            return new(
                TlsError,
                $"The TLS handshake failed ({causes[^1].Message.TrimEnd('.')}). Check the certificates in the " +
                "Secrets: tls.crt and ca.crt together must contain every intermediate CA.");
        }

        return causes.OfType<SocketException>().FirstOrDefault() switch
        {
            null when causes.Count == 0 => null,
            null or { SocketErrorCode: SocketError.ConnectionReset or SocketError.Shutdown } => Closed(member),
            { SocketErrorCode: SocketError.ConnectionRefused } =>
                new(ConnectionRefused, "The connection was refused. Check the member's log."),
            { SocketErrorCode: SocketError.TimedOut } => TimedOut(),
            { SocketErrorCode: SocketError.HostNotFound or SocketError.TryAgain or SocketError.NoData } =>
                new(DnsError, $"The name {member.Address.Host} does not resolve. Check the cluster's DNS."),
            var other => new(NetworkError, $"The connection failed ({other.Message}). Check the pod network."),
        };
    }

    private static ConnectionFailure TimedOut() =>
        new(Timeout, "The request timed out. Check the member's node, and NetworkPolicies for port 2379.");

    // A closed connection may mean that the member has rejected the operator's certificate. With TLS 1.3, a server
    // rejects a client certificate after the handshake appears complete. The server's alert is often lost, so an alert
    // and a plain disconnect get the same text.
    private static ConnectionFailure Closed(MemberEndpoint member) => new(
        ConnectionClosed,
        member.Trust is { Certificate.Length: > 0 }
            ? "The member closed the connection, and may not trust the operator's TLS certificate. Check its log."
            : "The member closed the connection. Check its log.");
}
