using Kv.Primitives;
using Kv.Store;
using Kvoperator;

namespace Kv.Server.Calls;

/// <summary>Supplies the hashes with which a standby checks its replay, for one stream of the log. A compaction's hash
/// costs nothing. Without compactions the store is hashed now and then, and a sealed store is hashed at once.</summary>
/// <param name="run">Computes a hash, usually on another thread.</param>
internal sealed class FeedFacts(StoreParts store, TimeProvider time, Func<Func<KeyValueHash>, Task<KeyValueHash>> run)
    : IAsyncDisposable
{
    /// <summary>Makes the period grow with the database, so that the average cost does not.</summary>
    private const long HashedBytesPerMinute = 16 << 20;

    private Task<KeyValueHash>? _hashing;
    private KeyValueHash? _newest;
    private long _hashedAt = time.GetTimestamp();

    /// <summary>A standby keeps its file small enough for this quota. 0 or less if there is none.</summary>
    public long QuotaBytes { get; init; }

    public async ValueTask<MemberFacts> ReadAsync()
    {
        if (_hashing is { IsCompleted: true } done)
            (_newest, _hashedAt, _hashing) = (await done, time.GetTimestamp(), null);
        if (store.Kv.CompactionHashes is [.., var last] && last.Revision > (_newest?.Revision ?? 0))
            (_newest, _hashedAt) = (last, time.GetTimestamp());

        // Read the seal first: once it is set, the revisions no longer move.
        string? seal = store.Alarms.Seal;
        bool isCurrent =
            (_newest?.Revision, _newest?.CompactRevision) == (store.Kv.CurrentRevision, store.Kv.CompactRevision);
        long minutes = (store.Backend.InUseBytes / HashedBytesPerMinute) + (_newest is null ? 0 : 1);
        if (!isCurrent && (seal is not null || time.GetElapsedTime(_hashedAt).TotalMinutes >= minutes))
            _hashing ??= run(Hash);
        return new MemberFacts
        {
            Release = NodeVersions.Release,
            Seal = isCurrent ? seal ?? "" : "",
            Hash = _newest?.Hash ?? 0,
            HashRevision = _newest?.Revision ?? 0,
            CompactRevision = _newest?.CompactRevision ?? 0,
            DbSize = store.Backend.FileBytes,
            QuotaBytes = QuotaBytes,
        };
    }

    /// <summary>Waits until the store is no longer read.</summary>
    public async ValueTask DisposeAsync() =>
        await (_hashing ?? Task.CompletedTask).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

    private KeyValueHash Hash()
    {
        Invariant.Require(store.Kv.HashKv(0, out KeyValueHash hash) == KvError.None);
        return hash;
    }
}
