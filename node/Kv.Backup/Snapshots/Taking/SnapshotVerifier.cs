using Grpc.Core;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Compares the key hash of a snapshot with that of a live member. One match is enough, unless a member
/// reports a different hash: then a majority must match the snapshot.</summary>
/// <param name="members">Tried in order. The member that sends the snapshot comes last.</param>
internal sealed class SnapshotVerifier(IReadOnlyList<SnapshotSourceMember> members)
{
    /// <summary>A slow member has chosen its revision by then, and hashes it during the transfer.</summary>
    private static readonly TimeSpan HeadStart = TimeSpan.FromSeconds(2);

    private readonly List<string> _reasons = [];
    private readonly Dictionary<SnapshotSourceMember, Task<Answer>> _early = [];

    /// <summary>Asks for hashes just before the transfer, because a compaction during it makes later ones incomparable.
    /// They miss only the writes between them and the snapshot. Disposing a member ends its call.</summary>
    public async Task AskEarlyAsync(CancellationToken cancellationToken)
    {
        foreach (SnapshotSourceMember member in members)
        {
            Task asking = _early[member] = AskAsync(member, revision: 0, cancellationToken);
            await asking.WaitAsync(HeadStart, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (!asking.IsCompleted)
                return; // This member reads its whole database. The others are spared that.
        }
    }

    /// <param name="latest">The snapshot's hash at its last revision.</param>
    /// <returns>Why no member could confirm the snapshot; null if it is confirmed.</returns>
    /// <exception cref="IOException">The hashes differ.</exception>
    public async Task<string?> CompareAsync(SnapshotScan scan, KeyValueHash latest, CancellationToken cancellationToken)
    {
        string? difference = null;
        int agreeing = 0;
        foreach (SnapshotSourceMember member in members)
        {
            if (await FindComparableAsync(member, latest, cancellationToken) is not { } theirs)
                continue;
            KeyValueHash ours = theirs.Revision == latest.Revision ? latest : scan.HashAt(theirs.Revision);
            if (ours != theirs)
            {
                difference ??= $"the snapshot has hash {ours.Hash} at revision {ours.Revision} (compacted at "
                    + $"{ours.CompactRevision}), but {member.Endpoint} has hash {theirs.Hash}: either the snapshot or "
                    + "that member is damaged";
            }
            else if (++agreeing > members.Count / 2 || difference is null)
            {
                return null;
            }
        }

        return difference is not null
            ? throw new IOException(difference)
            : $"no member returned a comparable hash for revision {latest.Revision} (compacted at "
                + $"{latest.CompactRevision}): {string.Join("; ", _reasons)}";
    }

    private async Task<KeyValueHash?> FindComparableAsync(
        SnapshotSourceMember member, KeyValueHash latest, CancellationToken cancellationToken)
    {
        Task<Answer>? early = _early.GetValueOrDefault(member);
        if (early is { IsCompleted: true } && (await early).Hash == latest)
            return latest;

        Answer exact = await AskAsync(member, latest.Revision, cancellationToken);
        if (exact.IsComparableTo(latest))
            return exact.Hash;
        _reasons.Add(exact.Hash is { } other
            ? $"{member.Endpoint} has compacted at revision {other.CompactRevision}"
            : $"{member.Endpoint}: {exact.Refusal}");
        if (early is null)
            return null;
        Answer before = await early;
        return before.IsComparableTo(latest) ? before.Hash : null;
    }

    private static async Task<Answer> AskAsync(
        SnapshotSourceMember member, long revision, CancellationToken cancellationToken)
    {
        try
        {
            return new Answer(await member.HashAsync(revision, cancellationToken), Refusal: null);
        }
        catch (RpcException refused)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new Answer(Hash: null, refused.Status.Detail);
        }
    }

    private sealed record Answer(KeyValueHash? Hash, string? Refusal)
    {
        public bool IsComparableTo(KeyValueHash latest) => Hash is { Revision: > 0 } hash
            && hash.CompactRevision == latest.CompactRevision && hash.Revision <= latest.Revision;
    }
}
