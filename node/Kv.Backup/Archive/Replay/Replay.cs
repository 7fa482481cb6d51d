using System.Runtime.ExceptionServices;
using Kv.Files;
using Kv.Primitives;
using Kv.Replication;

namespace Kv.Backup;

/// <param name="time">The entry had been applied by this time, in Unix milliseconds.</param>
public delegate void EntryObserver(ReadOnlySpan<byte> entry, long time);

/// <summary>Downloads a base into a database file, and applies the log after it. At each time mark in the archive, it
/// checks that the store has reached the mark's revision.</summary>
public sealed class Replay(ArchiveFolder folder, SnapshotDecoding decoding, IDisk disk, string pageFile) : IDisposable
{
    private ReplayStore? _store;
    private TimelineRecord? _timeline;
    private long _time;

    /// <summary>Gets the size of a base before it is fetched, and may throw.</summary>
    public Action<long>? Fetching { get; init; }

    /// <summary>Is called before each entry is applied.</summary>
    public EntryObserver? Applying { get; set; }

    /// <summary>As of the last replayed segment; null if the file is still the source's own.</summary>
    public SourceSize? SourceSize { get; private set; }

    public ReplayStore Store => _store ?? throw new InvalidOperationException("Nothing has been replayed.");

    /// <summary>Opens a base, and applies entries until <paramref name="isReached"/> returns true. An unconfirmed base
    /// may have wrong data, so it is used only if a confirmed one does not lead there.</summary>
    /// <param name="bases">Oldest first.</param>
    /// <returns>False if the log ends before that.</returns>
    internal async Task<bool> ReachAsync(
        TimelineWindow window,
        BaseRecord[] bases,
        Func<ReplayStore, bool> isReached,
        Action<string> warn,
        CancellationToken cancellationToken)
    {
        BaseRecord[] confirmed = [.. bases.Where(each => !each.IsUnconfirmed)];
        if (confirmed.Length == 0 || confirmed.Length == bases.Length)
            return await ReachFromAsync(bases);
        try
        {
            return await ReachFromAsync(confirmed);
        }
        catch (Exception fault) when (fault is IOException or CommandFailedException or CorruptDataException)
        {
            bool hasReached = await ReachFromAsync(bases);
            warn($"The replay from a confirmed base failed: {fault.Message}.");
            return hasReached;
        }

        async Task<bool> ReachFromAsync(BaseRecord[] choices)
        {
            BaseRecord start = await BeginAsync(window.Timeline, choices, warn, cancellationToken);
            return await RunAsync(start, window.End, isReached, cancellationToken);
        }
    }

    /// <summary>Opens the last usable base. Falling back to an older base is safe, because replaying the log from it
    /// leads to the same state.</summary>
    /// <param name="bases">The preferred one last.</param>
    public async Task<BaseRecord> BeginAsync(
        Timeline timeline, IReadOnlyList<BaseRecord> bases, Action<string> warn, CancellationToken cancellationToken)
    {
        ExceptionDispatchInfo? first = null;
        foreach (BaseRecord start in bases.Reverse())
        {
            try
            {
                await BeginAsync(timeline, start, cancellationToken);
                if (first is not null)
                    warn($"An older base was used, because {first.SourceException.Message}.");
                if (start.IsUnconfirmed)
                    warn($"No member has confirmed the hash of the base {start.Name}.");
                return start;
            }
            catch (Exception fault) when (fault is IOException or CommandFailedException or CorruptDataException)
            {
                first ??= ExceptionDispatchInfo.Capture(fault);
            }
        }

        first?.Throw();
        throw new ArgumentException("There is no base.", nameof(bases));
    }

    /// <summary>Discards any earlier replay, and opens a base.</summary>
    public async Task BeginAsync(Timeline timeline, BaseRecord start, CancellationToken cancellationToken)
    {
        Dispose();
        if (disk.FileExists(pageFile))
            disk.DeleteFile(pageFile);
        Fetching?.Invoke(start.PlainSize);
        string key = folder.BaseKey(timeline.Id, start.Name, ArchiveFolder.BaseEnding);
        StoredObject file =
            await folder.Store.FindAsync(key, cancellationToken) ?? throw folder.Damage(key, "is missing");
        string url = folder.Store.UrlOf(key);
        await using (Stream stored = await folder.Store.OpenAsync(file, cancellationToken))
        {
            await using var hashed = new HashedStream(stored, (sha256, _) => sha256 == start.Sha256
                ? Task.CompletedTask
                : throw folder.Damage(key, $"is cut, altered or foreign: its SHA-256 is not {start.Sha256}"));
            await using Stream plain = await decoding.OpenAsync(hashed, url, cancellationToken);
            await SnapshotCopy.ExtractAsync(disk, plain, url, pageFile, skipsHashCheck: false, cancellationToken);
        }

        (_timeline, _time, SourceSize) = (timeline.Record!, start.Mark.Time, null);
        _store = new ReplayStore(disk, pageFile, _timeline.ParseClusterId());
        if ((Store.Index, Store.Revision) != (start.Index, start.Revision))
            throw folder.Damage(key, $"is foreign: it ends with entry {Store.Index} instead of {start.Index}");
    }

    /// <summary>Opens the file that an earlier replay of this timeline has left.</summary>
    internal void Resume(TimelineRecord timeline) =>
        (_timeline, _store) = (timeline, new(disk, pageFile, timeline.ParseClusterId(), batchBytes: 1 << 20));

    /// <summary>Applies entries until <paramref name="isReached"/> returns true.</summary>
    /// <returns>False if the log ends before that.</returns>
    /// <exception cref="IOException">A segment cannot be used. The message says how far a restore can get.</exception>
    public async Task<bool> RunAsync(
        BaseRecord start, LogEnd end, Func<ReplayStore, bool> isReached, CancellationToken cancellationToken)
    {
        if (isReached(Store))
            return true;
        try
        {
            await foreach (SealedFile<SegmentHeader> segment in
                new SegmentChain(folder, decoding).ReadAsync(start, end.Segment, cancellationToken))
            {
                if (Apply(segment, isReached))
                    return true;
            }

            return false;
        }
        catch (ArchiveDamagedException damage)
        {
            throw new IOException(
                $"{damage.Message}; from this base, a restore can get to revision {Store.Revision} at most "
                + $"({ArchiveTime.ToText(_time)})",
                damage);
        }
    }

    /// <summary>Writes the store to its file, and describes it.</summary>
    /// <param name="time">The time that was asked for, if any.</param>
    public RestorePoint Finish(DateTime? time = null)
    {
        Store.FinishCompactions();
        Store.Commit();
        _ = Store.Parts.Kv.HashKv(0, out Kv.Store.KeyValueHash hash);

        // A raised revision leaves a row with an empty key, which no client sees.
        long keys = Store.Parts.Kv.MeasureKeys(new Kv.Store.KeyRange("\0"u8, "\0"u8), long.MaxValue).Count;
        return new RestorePoint(
            _timeline!.Number,
            _timeline.ClusterId,
            Store.Index,
            Store.Revision,
            time ?? ArchiveTime.ToTime(_time),
            keys,
            Store.Parts.Leases.Count,
            hash.Hash,
            hash.CompactRevision)
        {
            Term = Store.Parts.Backend.Term,
        };
    }

    /// <summary>Closes the file.</summary>
    public void Dispose() => Interlocked.Exchange(ref _store, null)?.Dispose();

    internal bool Apply(SealedFile<SegmentHeader> segment, Func<ReplayStore, bool> isReached)
    {
        ReplayStore store = Store;
        SourceSize = segment.Header.Source?.Size ?? default;
        IReadOnlyList<TimeMark> marks = segment.Header.Marks;
        var entry = new PackedEntries(segment.Payload);
        (ulong index, int mark) = (segment.Header.First - 1, 0);
        try
        {
            while (entry.MoveNext())
            {
                if (++index <= store.Index)
                    continue;
                PassMarks(segment, ref mark);
                Applying?.Invoke(entry.Data, marks[Math.Min(mark, marks.Count - 1)].Time);
                store.Apply(entry);
                if (!isReached(store))
                    continue;
                _time = Math.Max(_time, marks[Math.Min(mark, marks.Count - 1)].Time);
                PassMarks(segment, ref mark, movesTime: false);
                return true;
            }
        }
        catch (Exception fault) when (fault is InvalidDataException or CorruptDataException)
        {
            throw new ArchiveDamagedException(segment.Url, $"cannot be replayed at entry {index}: {fault.Message}");
        }

        if (index != segment.Header.Last)
            throw new ArchiveDamagedException(segment.Url, $"is altered: it ends with entry {index}");
        PassMarks(segment, ref mark);
        return false;
    }

    private void PassMarks(SealedFile<SegmentHeader> segment, ref int next, bool movesTime = true)
    {
        IReadOnlyList<TimeMark> marks = segment.Header.Marks;
        for (; next < marks.Count && marks[next].Index <= Store.Index; next++)
        {
            (ulong index, long revision, long time) = marks[next];
            if (index == Store.Index && revision != Store.Revision)
            {
                throw new ArchiveDamagedException(
                    segment.Url,
                    $"says that entry {index} led to revision {revision}, but the replay has reached {Store.Revision}");
            }

            _time = movesTime ? Math.Max(_time, time) : _time;
        }
    }
}
