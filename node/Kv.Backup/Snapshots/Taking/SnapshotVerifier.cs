using Etcdserverpb;
using Grpc.Core;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Compares the key hash of a snapshot with that of a live member. One match is enough, unless a member
/// reports a different hash: then a majority must match the snapshot.</summary>
/// <param name="members">Tried in order. The member that sends the snapshot comes last.</param>
internal sealed class SnapshotVerifier(IReadOnlyList<SnapshotSourceMember> members)
{
    private static readonly TimeSpan HashLimit = TimeSpan.FromMinutes(2);

    private readonly List<string> _answers = [];
    private string? _difference;
    private (Uri Endpoint, KeyValueHash Hash)? _early;

    /// <summary>Gets a member's hash just before the transfer begins. If the cluster compacts during every transfer, no
    /// later hash can be compared. This hash misses only the writes between it and the snapshot.</summary>
    public async Task AskEarlyAsync(CancellationToken cancellationToken)
    {
        if (await AskAsync(members[0], revision: 0, cancellationToken) is { } hash)
            _early = (members[0].Endpoint, hash);
    }

    /// <returns>The snapshot's revision.</returns>
    /// <exception cref="HistoryCompactedException">No member still has that history. Retry with a new
    /// snapshot.</exception>
    /// <exception cref="IOException">The hashes differ.</exception>
    public async Task<long> CompareAsync(SnapshotScan scan, CancellationToken cancellationToken)
    {
        KeyValueHash history = scan.HashAt(0);
        int agreeing = 0;
        foreach (SnapshotSourceMember member in members)
        {
            if (await AskAsync(member, history.Revision, cancellationToken) is { } hash
                && Confirms(member.Endpoint, hash, history) && (++agreeing > members.Count / 2 || _difference is null))
            {
                return history.Revision;
            }
        }

        if (_difference is null && _early is var (endpoint, early)
            && Confirms(endpoint, early, scan.HashAt(early.Revision)))
        {
            return history.Revision;
        }

        throw _difference is null ? new HistoryCompactedException(history, _answers) : new IOException(_difference);
    }

    private bool Confirms(Uri endpoint, KeyValueHash theirs, KeyValueHash ours)
    {
        if ((theirs.CompactRevision, theirs.Revision) != (ours.CompactRevision, ours.Revision))
        {
            _answers.Add($"{endpoint} has compacted at revision {theirs.CompactRevision}");
            return false;
        }

        if (theirs.Hash == ours.Hash)
            return true;
        _difference ??=
            $"the snapshot has hash {ours.Hash} at revision {ours.Revision} (compacted at {ours.CompactRevision}), "
            + $"but {endpoint} has hash {theirs.Hash}: either the snapshot or that member is damaged";
        return false;
    }

    private async Task<KeyValueHash?> AskAsync(
        SnapshotSourceMember member, long revision, CancellationToken cancellationToken)
    {
        try
        {
            HashKVResponse answer = await member.Maintenance.HashKVAsync(
                new HashKVRequest { Revision = revision },
                new CallOptions(
                    await member.LogInAsync(cancellationToken),
                    TimeProvider.System.GetUtcNow().UtcDateTime + HashLimit,
                    cancellationToken));

            // Before 3.6, etcd has no HashRevision, and its header has the revision that it hashed.
            long latest = answer.HashRevision > 0 ? answer.HashRevision : answer.Header?.Revision ?? 0;
            return new KeyValueHash(answer.Hash, answer.CompactRevision, revision > 0 ? revision : latest);
        }
        catch (RpcException refused) when (!cancellationToken.IsCancellationRequested)
        {
            _answers.Add($"{member.Endpoint}: {refused.Status.Detail}");
            return null;
        }
    }
}
