using Etcdserverpb;
using Kv.Memory;
using Kv.Peers.Outbound;
using Kv.Primitives;
using Kv.Raft;
using Kv.Store;

namespace Kv.Peers;

/// <summary>The local member, as used by the peer transport and peer server. All members of this interface must be
/// thread-safe, and the synchronous ones must not block.</summary>
public interface IPeerMember
{
    ulong ClusterId { get; }

    NodeId Id { get; }

    /// <summary>This member's versions. The server version is sent to every peer and determines which features they
    /// expect.</summary>
    NodeVersions Versions { get; }

    /// <summary>All members of the cluster as this one knows them.</summary>
    IReadOnlyList<ClusterMember> Members { get; }

    /// <summary>Whether the member was removed from the cluster. Messages from removed members are rejected.</summary>
    bool IsRemoved(NodeId id);

    /// <summary>Enqueues a message for Raft. Returns false if it was dropped, for example because the queue is full.
    /// </summary>
    bool Receive(Message message);

    /// <summary>Checks a received page file and takes it over by renaming it. Returns the message to pass to
    /// <see cref="Receive"/>, or null if the snapshot is rejected.</summary>
    Message? AdmitSnapshot(Message message, string pageFile);

    /// <summary>Reports that a message to this peer was definitely lost. May be called from within
    /// <see cref="PeerTransport.Send"/>.</summary>
    void ReportUnreachable(NodeId id);

    /// <summary>Reports that the peer's host refused a connection, so nothing is listening at that address. Called for
    /// every refused attempt.</summary>
    void ReportRefused(NodeId id);

    /// <summary>Reports the result of sending a snapshot.</summary>
    void ReportSnapshot(NodeId id, bool isSuccess);

    /// <summary>Called once when a peer reports that this member was removed from the cluster. The member must then
    /// stop, as etcd does.</summary>
    void OnRemoved();

    /// <summary>Handles a learner promotion forwarded by a follower and returns the new member list. Errors: 404
    /// <c>membership: ID not found</c>, 412 <c>membership: can only promote a learner member</c>, 412 <c>etcdserver:
    /// can only promote a learner member which is in sync with leader</c>, otherwise 500.</summary>
    /// <param name="token">The client's token from the <c>Authorization</c> header; empty if there was none.</param>
    ValueTask<PeerResult<IReadOnlyList<ClusterMember>>> PromoteAsync(
        NodeId id, string token, CancellationToken cancellationToken);

    /// <summary>Returns the key hash at a revision. Errors are returned as 400 with the error text.</summary>
    ValueTask<PeerResult<PeerHash>> HashAsync(long revision, HashSource source, CancellationToken cancellationToken);

    /// <summary>Handles a lease renewal forwarded by a follower and returns the TTL in seconds. Errors: 404 <c>lease
    /// not found</c>, 408 <c>waiting for node to catch up its applied index has timed out</c>, otherwise 400.
    /// </summary>
    ValueTask<PeerResult<long>> KeepAliveAsync(long lease, CancellationToken cancellationToken);

    /// <summary>Renews the leases that need no wait for the store. Returns their TTLs, and 0 for the others.</summary>
    ValueTask<long[]> KeepAllAliveAsync(long[] leases);

    /// <summary>Handles a TTL query forwarded by a follower. It fails like <see cref="KeepAliveAsync"/>, and also with
    /// 500 if this member loses leadership during the call. The result has no keys.</summary>
    /// <param name="readIndex">The read index that the follower has obtained for the query, or 0.</param>
    ValueTask<PeerResult<LeaseTimeToLiveResponse>> TimeToLiveAsync(
        LeaseTimeToLiveRequest request, ulong readIndex, CancellationToken cancellationToken);

    /// <summary>Waits until the list fits into the reservation, and returns the keys of a lease.</summary>
    ValueTask<byte[][]> ListLeaseKeysAsync(long lease, Reservation memory, CancellationToken cancellationToken);

    /// <summary>Checks with a linearizable read whether a downgrade is enabled. Errors are returned as 500.</summary>
    ValueTask<PeerResult<bool>> IsDowngradeEnabledAsync(CancellationToken cancellationToken);
}

/// <summary>The result of a peer request: either a value, or an HTTP status with etcd's error text.</summary>
public readonly record struct PeerResult<T>(T? Value, int Status, string Error)
{
    public bool IsRefused => Error.Length > 0;
}

/// <summary>Factory methods for the results of peer requests.</summary>
public static class PeerResult
{
    private const int Done = 200;

    public static PeerResult<T> Of<T>(T value) => new(value, Done, "");

    public static PeerResult<T> Refuse<T>(int status, string error) => new(default, status, error);
}

/// <summary>The response of <c>/members/hashkv</c>.</summary>
/// <param name="CurrentRevision">The store's revision at the time of the request.</param>
/// <param name="CompactRevision">-1 if the store was never compacted.</param>
/// <param name="HashRevision">The last revision that the hash covers.</param>
public readonly record struct PeerHash(long CurrentRevision, uint Hash, long CompactRevision, long HashRevision)
{
    /// <summary>The field of a request that asks for <see cref="HashSource.Memory"/>. etcd ignores it.</summary>
    internal const string SkipFileCheck = "skip_file_check";

    /// <summary>Whether the member's database came from a peer, and has not been compared since. etcd never says so.
    /// </summary>
    public bool IsCopy { get; init; }
}
