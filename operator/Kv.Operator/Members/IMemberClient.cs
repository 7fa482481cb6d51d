using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Members;

/// <summary>The etcd API calls that the operator makes to a member. Errors and timeouts throw
/// <see cref="MemberCallException"/>. After a timeout, the outcome of the call is unknown.</summary>
public interface IMemberClient
{
    /// <summary>Queries a member's state. Returns null if the member does not respond.</summary>
    /// <exception cref="MemberCallException">The member rejected the operator's credentials.</exception>
    Task<MemberReport?> AskAsync(MemberEndpoint member, CancellationToken cancellationToken);

    /// <summary>Queries a member's state, and reports the cause if the connection fails.</summary>
    Task<MemberReport?> AskAsync(
        MemberEndpoint member, Action<ConnectionFailure> onFailure, CancellationToken cancellationToken) =>
        AskAsync(member, cancellationToken);

    /// <summary>Queries an endpoint that the operator does not manage, and that may not be an etcd at all.</summary>
    /// <exception cref="MemberCallException">The query failed; the message gives the cause.</exception>
    Task<MemberReport> AskForeignAsync(MemberEndpoint member, CancellationToken cancellationToken);

    /// <summary>Asks the metrics port of a pod. Returns null if it does not answer, as before 10.4.0.</summary>
    Task<StartStatus?> AskStartAsync(MemberEndpoint metrics, CancellationToken cancellationToken);

    /// <summary>Asks the metrics port of a pod. Returns null if it does not answer.</summary>
    Task<CatchUpMetrics?> AskCatchUpAsync(MemberEndpoint metrics, CancellationToken cancellationToken);

    Task<IReadOnlyList<ObservedAlarm>> ListAlarmsAsync(MemberEndpoint member, CancellationToken cancellationToken);

    Task AddLearnerAsync(MemberEndpoint member, string peerUrl, CancellationToken cancellationToken);

    Task PromoteAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken);

    Task RemoveAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken);

    Task UpdateAsync(MemberEndpoint member, ulong id, string peerUrl, CancellationToken cancellationToken);

    Task MoveLeaderAsync(MemberEndpoint leader, ulong to, CancellationToken cancellationToken);

    /// <summary>Compacts the history up to the current revision.</summary>
    Task CompactAsync(MemberEndpoint member, CancellationToken cancellationToken);

    Task DefragmentAsync(MemberEndpoint member, CancellationToken cancellationToken);

    Task DisarmAsync(MemberEndpoint member, ObservedAlarm alarm, CancellationToken cancellationToken);

    /// <summary>Sets or lifts the seal with this ID. Both can be repeated.</summary>
    Task SealAsync(MemberEndpoint member, string id, bool isSealed, CancellationToken cancellationToken);
}

/// <summary>A call to a member was rejected or timed out.</summary>
public sealed class MemberCallException(string message, Exception? cause = null) : Exception(message, cause)
{
    /// <summary>Whether either side rejected the other's certificate.</summary>
    public bool IsUntrusted { get; init; }

    /// <summary>Whether an endpoint that the operator does not manage rejected its login, or requires one.</summary>
    public bool IsDenied { get; init; }
}
