using Google.Protobuf;
using Kv.Replication;
using Kvoperator;

namespace Kv.Backup;

/// <summary>How a member's log relates to the archived one.</summary>
internal enum Continuity
{
    Continues,

    /// <summary>The member has other entries, or fewer although it is up to date.</summary>
    Diverged,

    /// <summary>The member is up to date, but no longer has the archive's last entry.</summary>
    Missing,

    /// <summary>The member has no quorum and no new entries, so its log proves nothing.</summary>
    Unknown,
}

/// <summary>Reads one member's log after the end of the archive. It begins a little earlier, to check that the member
/// has the same history.</summary>
/// <param name="follow">Streams the member's log from an index on.</param>
internal sealed class LogFollower(
    Func<ulong, IAsyncEnumerable<LogBatch>> follow, ulong memberId, LogEnd end, CancellationToken token)
    : IAsyncDisposable
{
    /// <summary>Why a member that does not send its time is refused.</summary>
    public const string IsTooOld = "runs a release before 10.3.0, which would send login tokens to the archive";

    private const int MarksKeptMax = 16;
    private const ulong SearchedMax = 10_000;

    private readonly IAsyncEnumerator<LogBatch> _batches = follow(end.Anchor.Index).GetAsyncEnumerator(token);

    private LogBatch? _first;
    private ulong _applied;

    public ulong MemberId => memberId;

    /// <summary>Compares the member's log with the end of the archive. Call it before
    /// <see cref="ReadAsync"/>.</summary>
    public async Task<Continuity> CheckAsync()
    {
        ulong next = end.Anchor.Index;
        LogBatch? batch = null;
        do
        {
            IEnumerable<LogMark> earlier = batch?.Marks.TakeLast(MarksKeptMax) ?? [];
            batch = await ReadAsync() ?? throw new IOException($"the member {MemberId:x} has stopped sending its log");
            _applied = batch.Applied;
            foreach ((int at, LogMark mark) in earlier.Index())
                batch.Marks.Insert(at, mark);
            if (batch.Applied < end.Last || !TrySkipArchived(batch, ref next))
                return batch.IsConfirmed ? Continuity.Diverged : Continuity.Unknown;
        }
        while (batch is { IsMissing: false, Entries.IsEmpty: true } && next <= batch.Applied);

        if (batch is { IsMissing: true, Entries.IsEmpty: true })
            return batch.IsConfirmed ? Continuity.Missing : Continuity.Unknown;
        _first = batch;
        return batch.IsConfirmed || batch.Applied > end.Last ? Continuity.Continues : Continuity.Unknown;
    }

    /// <returns>Null if the stream has ended.</returns>
    public async Task<LogBatch?> ReadAsync()
    {
        LogBatch? batch =
            Interlocked.Exchange(ref _first, null) ?? (await _batches.MoveNextAsync() ? _batches.Current : null);
        return batch is { UnixMilliseconds: 0 } ? throw new IOException($"the member {MemberId:x} {IsTooOld}") : batch;
    }

    /// <summary>Whether the diverged log has an entry from --force-new-cluster shortly before the archive's end. That
    /// distinguishes a quorum recovery from a cluster that started again without its data.</summary>
    public async Task<bool> WasForcedAsync()
    {
        ulong last = Math.Min(_applied, end.Last + 1);
        for (ulong back = 1; back <= SearchedMax; back *= 10)
        {
            ulong index = last - Math.Min(back, last - 1);
            await foreach (LogBatch batch in follow(index))
            {
                // Skip term 1: the membership changes that bootstrap a cluster have no request ID either.
                for (var entry = new PackedEntries(batch.Entries.Span); entry.MoveNext(); index++)
                {
                    if (EntryIdentity.IsForced(entry) && entry.Term > 1)
                        return true;
                }

                if (batch.IsMissing || index > Math.Min(last, batch.Applied))
                    break;
            }
        }

        return false;
    }

    public ValueTask DisposeAsync() => _batches.DisposeAsync();

    /// <summary>Removes the already archived entries from a batch. Returns false if they differ from the
    /// archive.</summary>
    private bool TrySkipArchived(LogBatch batch, ref ulong next)
    {
        var entry = new PackedEntries(batch.Entries.Span);
        for (; next <= end.Last && entry.MoveNext(); next++)
        {
            ulong request = EntryIdentity.RequestOf(entry);
            bool isSame = next == end.Anchor.Index
                ? entry.Term == end.Anchor.Term && (end.Anchor.Request == 0 || request == end.Anchor.Request)
                : request == 0;
            if (!isSame || EntryIdentity.IsForced(entry) || (next == end.Last && entry.Term != end.Term))
                return false;
        }

        batch.Entries = UnsafeByteOperations.UnsafeWrap(batch.Entries.Memory[entry.End..]);
        return true;
    }
}
