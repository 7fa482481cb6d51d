using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Members;

/// <summary>The etcd API calls that the operator makes to a member. Errors and timeouts throw
/// <see cref="MemberCallException"/>. After a timeout, the outcome of the call is unknown.</summary>
public interface IMemberClient
{
    /// <summary>Queries a member's state. Returns null if the member does not respond.</summary>
    /// <exception cref="MemberCallException">The member rejected the operator's credentials.</exception>
    Task<MemberReport?> AskAsync(MemberEndpoint member, CancellationToken cancellationToken);

    /// <summary>Queries a member's state. If the connection fails, the method passes the cause to
    /// <paramref name="onFailure"/> and returns null.</summary>
    Task<MemberReport?> AskAsync(
        MemberEndpoint member, Action<ConnectionFailure> onFailure, CancellationToken cancellationToken) =>
        AskAsync(member, cancellationToken);

    /// <summary>Queries an endpoint that the operator does not manage, and that may not be an etcd at all.</summary>
    /// <exception cref="MemberCallException">The query failed; the message gives the cause.</exception>
    Task<MemberReport> AskForeignAsync(MemberEndpoint member, CancellationToken cancellationToken);

    /// <summary>Asks the metrics port how far the member's start has progressed; null if it does not answer, as with
    /// releases before 10.4.0.</summary>
    Task<StartStatus?> AskStartAsync(MemberEndpoint metrics, CancellationToken cancellationToken);

    /// <summary>Returns null if the member's metrics port does not answer.</summary>
    Task<CatchUpMetrics?> AskCatchUpAsync(MemberEndpoint metrics, CancellationToken cancellationToken);

    Task<IReadOnlyList<ObservedAlarm>> ListAlarmsAsync(MemberEndpoint member, CancellationToken cancellationToken);

    Task AddLearnerAsync(MemberEndpoint member, string peerUrl, CancellationToken cancellationToken);

    Task PromoteAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken);

    Task RemoveAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken);

    Task UpdateAsync(MemberEndpoint member, ulong id, string peerUrl, CancellationToken cancellationToken);

    Task MoveLeaderAsync(MemberEndpoint leader, ulong to, CancellationToken cancellationToken);

    /// <summary>Compacts the oldest history of the keys, as far as is needed to clear a NOSPACE alarm.</summary>
    Task CompactAsync(MemberEndpoint member, long quotaBytes, CancellationToken cancellationToken);

    Task DefragmentAsync(MemberEndpoint member, CancellationToken cancellationToken);

    Task DisarmAsync(MemberEndpoint member, ObservedAlarm alarm, CancellationToken cancellationToken);

    /// <summary>Sets or lifts the seal with this ID. A seal makes the cluster refuse all writes, so that only one of
    /// two sites takes writes during a switchover. It is safe to repeat either call.</summary>
    /// <param name="isSealed">True to set the seal, and false to lift it.</param>
    Task SealAsync(MemberEndpoint member, string id, bool isSealed, CancellationToken cancellationToken);

    /// <summary>Lists the member's clients whose certificates come from certain CAs, and makes them reconnect. Returns
    /// null if the member's release lacks this call.</summary>
    /// <param name="authorities">The thumbprints of the CAs.</param>
    /// <param name="olderThan">Younger connections stay open. If this is zero, all stay open.</param>
    Task<AuthorityClients?> DrainClientsAsync(
        MemberEndpoint member,
        IReadOnlyList<string> authorities,
        TimeSpan olderThan,
        CancellationToken cancellationToken);
}

/// <summary>A call to a member was rejected or timed out.</summary>
public sealed class MemberCallException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Whether the operator rejected the member's TLS certificate, or the member rejected the
    /// operator's.</summary>
    public bool IsUntrusted { get; init; }

    /// <summary>Whether the other side rejected the operator's login, or requires a login or a role that the operator
    /// lacks.</summary>
    public bool IsDenied { get; init; }
}
