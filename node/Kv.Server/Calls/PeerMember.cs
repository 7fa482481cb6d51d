using Etcdserverpb;
using Grpc.Core;
using Kv.Memory;
using Kv.Peers;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Http;
using Kv.Server.Leases;
using Kv.Server.Maintenance;
using Kv.Server.Membership;
using Kv.Server.Opening;
using Kv.Server.Tokens;
using Kv.Server.Versions;
using Kv.Store;
using Kv.Store.Leases;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Calls;

/// <summary>Handles the messages and requests that peers send to this member.</summary>
internal sealed class PeerMember(
    ulong clusterId,
    NodeId id,
    string version,
    StoreParts store,
    Inbox inbox,
    SnapshotFiles snapshots,
    V2KeysGuard v2Keys,
    Action onRemoved,
    Action<Exception> onRefused,
    ILogger log) : IPeerMember
{
    private const int Bad = 400;
    private const int Failed = 500;

    private PeerServices? _services;

    public ulong ClusterId => clusterId;

    public NodeId Id => id;

    public NodeVersions Versions =>
        _services?.Health.Versions ?? new NodeVersions(version, NodeHealth.Undecided, ProductVersion.UnmarkedStorage);

    private PeerServices Services => _services!;

    public IReadOnlyList<ClusterMember> Members => store.Members.Members;

    /// <summary>Call this once, before any request arrives. The services cannot be passed to the constructor, because
    /// they depend on the transport, which depends on this object.</summary>
    public void SetServices(PeerServices services) => _services = services;

    public bool IsRemoved(NodeId member) => store.Members.IsRemoved(member.Value);

    public bool Receive(Message message)
    {
        if (message.Type == MessageType.Propose && !CanBeLogged(message.Entries.Span))
            return false;
        if (message.Type != MessageType.Snapshot)
            return inbox.TryPostMessage(ReplicaEvent.Received(message));
        inbox.Post(ReplicaEvent.ReceivedSnapshot(message));
        return true;
    }

    public Message? AdmitSnapshot(Message message, string pageFile)
    {
        // Check the snapshot first: once it is recorded in the WAL, it cannot be undone.
        try
        {
            v2Keys.RequireNone(
                MembershipRecovery.TryRead(message.Snapshot!.Data)?.Keys, "the snapshot that the leader sent");
        }
        catch (BootstrapException reason)
        {
            onRefused(reason);
            return null;
        }

        if (!snapshots.TryAdmit(message, pageFile, out Message? admitted, out string? finding))
            Logging.Log.RejectedSnapshot(log, message.From.ToString(), finding);
        return admitted;
    }

    public void ReportUnreachable(NodeId member) => inbox.TryPostMessage(ReplicaEvent.Unreachable(member));

    public void ReportRefused(NodeId member) => inbox.TryPostMessage(ReplicaEvent.Refused(member));

    public void ReportSnapshot(NodeId member, bool isSuccess) =>
        inbox.Post(ReplicaEvent.SnapshotSent(member, isSuccess));

    public void OnRemoved() => onRemoved();

    public async ValueTask<PeerResult<IReadOnlyList<ClusterMember>>> PromoteAsync(
        NodeId member, string token, CancellationToken cancellationToken)
    {
        try
        {
            await Services.Authorizer.RequireRootAsync(token);
        }
        catch (RpcException refused)
        {
            return PeerResult.Refuse<IReadOnlyList<ClusterMember>>(Failed, refused.Status.Detail);
        }

        return await Services.Reconfiguration.PromoteHereAsync(member.Value);
    }

    public async ValueTask<PeerResult<PeerHash>> HashAsync(
        long revision, HashSource source, CancellationToken cancellationToken)
    {
        try
        {
            KeyValueHash hash = await Services.StoreMaintenance.HashKvAsync(revision, source, cancellationToken);
            return PeerResult.Of(new PeerHash(store.Kv.CurrentRevision, hash.Hash, hash.CompactRevision, hash.Revision)
            {
                IsCopy = snapshots.Marks.IsCopy,
            });
        }
        catch (RpcException refused)
        {
            string text = refused.Status.Detail;
            const string Prefix = "etcdserver: ";
            return PeerResult.Refuse<PeerHash>(
                Bad, text.StartsWith(Prefix, StringComparison.Ordinal) ? text[Prefix.Length..] : text);
        }
    }

    public ValueTask<PeerResult<long>> KeepAliveAsync(long lease, CancellationToken cancellationToken) =>
        Services.Leases.RenewForPeerAsync(lease);

    public ValueTask<long[]> KeepAllAliveAsync(long[] leases) => Services.Leases.RenewAllForPeerAsync(leases);

    public ValueTask<PeerResult<LeaseTimeToLiveResponse>> TimeToLiveAsync(
        LeaseTimeToLiveRequest request, ulong readIndex, CancellationToken cancellationToken) =>
        Services.Leases.TimeToLiveForPeerAsync(request, readIndex);

    public async ValueTask<byte[][]> ListLeaseKeysAsync(
        long lease, Reservation memory, CancellationToken cancellationToken)
    {
        // The budget of the peer ports does not ask the heap, so this fails only if the peer gives up.
        await memory.TryResizeAsync((long)store.Leases.CountKeys(lease) * LeaseKeyList.KeyBytes, cancellationToken);
        cancellationToken.ThrowIfCancellationRequested();
        return await LongReadLane.ListKeysAsync(store.Leases, lease, owner: this, cancellationToken);
    }

    public async ValueTask<PeerResult<bool>> IsDowngradeEnabledAsync(CancellationToken cancellationToken)
    {
        try
        {
            await Services.Reads.ConfirmAsync();
            return PeerResult.Of(store.Members.Downgrade is not null);
        }
        catch (RpcException refused)
        {
            return PeerResult.Refuse<bool>(Failed, refused.Status.Detail);
        }
    }

    // Validates proposals forwarded by a peer, which bypass this member's checks on client requests.
    private static bool CanBeLogged(ReadOnlySpan<Entry> entries)
    {
        foreach (ref readonly Entry entry in entries)
        {
            bool isSound = entry.Type switch
            {
                EntryType.Normal => ForwardedEntries.HoldsRequest(entry.Data.Span),
                EntryType.ConfChange => ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change)
                    && ForwardedEntries.HoldsMember((MemberChange)change.Type, change.Context.Span),
                _ => false, // no member proposes other entry types
            };
            if (!isSound)
                return false;
        }

        return true;
    }
}

/// <summary>The node components that serve non-Raft requests from peers.</summary>
internal sealed record PeerServices(
    INodeHealth Health,
    Authorizer Authorizer,
    Reconfiguration Reconfiguration,
    LeaseTtlHandler Leases,
    StoreMaintenance StoreMaintenance,
    LinearizableReads Reads);
