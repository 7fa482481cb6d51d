using System.Diagnostics.CodeAnalysis;
using Kv.Files;
using Kv.Store.Watching;

namespace Kv.Store;

/// <summary>The multi-version key-value store. Requests and responses are encoded protobuf messages that are read and
/// written in place. Requests from the log have already passed <see cref="RequestChecks"/>.
/// <para>The apply thread writes in log order, while any number of threads read consistent revisions.
/// <see cref="KeySpace"/> explains the synchronization.</para></summary>
public sealed class MvccStore : IHistory
{
    private readonly KeySpace _space;
    private readonly ILeaseAttachments _leases;
    private readonly StoreWriter _writer;
    private readonly TxnEvaluator _txn;
    private readonly ILane _compactionLane;
    private readonly CompactionOptions _compactions;
    private readonly ReplyPool<TxnEvaluator> _readRuns;

    private volatile StoreCompactor _compactor;

    private MvccStore(Backend backend, ILeaseAttachments leases, ILane compactionLane, CompactionOptions compactions)
    {
        _space = new KeySpace(backend);
        _leases = leases;
        _writer = new StoreWriter(_space, leases);
        _txn = new TxnEvaluator(_space, leases);
        _compactionLane = compactionLane;
        _compactions = compactions;
        _compactor = new StoreCompactor(_space, compactionLane, compactions);
        _readRuns = new ReplyPool<TxnEvaluator>(() => new TxnEvaluator(_space, leases));
    }

    /// <summary>Receives all changes. Must be set before the first write.</summary>
    public IChangeSink? Changes
    {
        get => _writer.Sink;
        set => _writer.Sink = value;
    }

    /// <summary>The memory that the response to a deletion or a transaction may hold. A request whose response would
    /// need half of it is rejected before the log. If the store grows enough in between, the result is
    /// <see cref="KvError.AnswerTooLarge"/>, but the changes are still applied, because an entry must have the same
    /// effect on every member.</summary>
    public long AnswerBytesMax
    {
        get => _space.AnswerBytesMax;
        set => _space.AnswerBytesMax = Math.Min(value, AnswerSize.BytesMax);
    }

    public StoreCounts Counts => _writer.Counts;

    /// <summary>Measures keys without reading their values. Thread-safe.</summary>
    public UsageReader Usage => new(_space);

    public PrefixWrites Writes => _writer.Writes;

    /// <inheritdoc cref="TxnEvaluator.CopyPath"/>
    internal IReadOnlyList<bool> CopyTxnPath() => _txn.CopyPath();

    /// <summary>The latest applied revision. Thread-safe.</summary>
    public long CurrentRevision => _space.Current;

    /// <summary>The oldest readable revision; -1 before the first compaction. Thread-safe.</summary>
    public long CompactRevision => _space.Compacted;

    /// <summary>Whether all scheduled compactions have finished. Thread-safe.</summary>
    public bool IsCompactionIdle => _compactor.IsIdle;

    /// <summary>The revision of the last compaction whose rows are gone from the file; -1 if there is none.
    /// Thread-safe.</summary>
    public long FinishedCompactRevision => _compactor.FinishedRevision;

    /// <summary>The hashes computed during recent compactions, oldest first. Thread-safe.</summary>
    public IReadOnlyList<KeyValueHash> CompactionHashes => _compactor.Hashes.ToArray();

    /// <summary>The number of live keys. Thread-safe.</summary>
    public long KeyCount
    {
        get
        {
            lock (_space.IndexLock)
                return _space.Index.LiveCount;
        }
    }

    /// <summary>Counts the live keys in a range, and adds up their lengths. Thread-safe.</summary>
    /// <param name="countMax">Counting may stop once the count is higher.</param>
    public (long Count, long KeyBytes) MeasureKeys(KeyRange range, long countMax)
    {
        if (range.IsSingle)
            return (1, range.Key.Length);

        (long count, long keyBytes) = (0, 0);
        var scan = new IndexScan(range);
        while (!scan.IsDone && count <= countMax)
        {
            lock (_space.IndexLock)
            {
                count += _space.Index.CountLeaf(ref scan, out int leafBytes);
                keyBytes += leafBytes;
            }
        }

        scan.Dispose();
        return (count, keyBytes);
    }

    /// <summary>Counts the keys that a read of the range visits, including deleted ones. Thread-safe.</summary>
    /// <param name="countMax">Counting may stop once the count is higher.</param>
    internal long CountSlots(KeyRange range, long countMax)
    {
        if (range.IsSingle)
            return 1;

        long count = 0;
        var scan = new IndexScan(range);
        while (!scan.IsDone && count <= countMax)
        {
            long stepEnd = Math.Min(countMax, count + RequestCost.QuickKeysMax);
            lock (_space.IndexLock)
            {
                while (count <= stepEnd && _space.Index.MoveNext(ref scan, out _, out int from, out int to))
                    count += to - from + 1;
            }
        }

        scan.Dispose();
        return count;
    }

    /// <summary>The number of a key's older revisions that take memory until a compaction. Thread-safe.</summary>
    public int CountPast(ReadOnlySpan<byte> key)
    {
        lock (_space.IndexLock)
            return _space.Index.CountPast(key);
    }

    /// <summary>Loads the keys from the backend and resumes any unfinished compaction. Leases must be loaded first,
    /// because this attaches keys to them.</summary>
    public static MvccStore Open(
        Backend backend,
        ILeaseAttachments leases,
        ILane compactionLane,
        CompactionOptions? compactions = null)
    {
        var store = new MvccStore(backend, leases, compactionLane, compactions ?? CompactionOptions.Default);
        StoreView view = backend.Hold();
        try
        {
            RestoredKeys keys = StoreRestore.Run(backend, view, leases);
            store._space.Take(keys);
            store.ResumeCompaction(keys);
            return store;
        }
        finally
        {
            Backend.Release(view);
        }
    }

    /// <summary>Applies an encoded <c>PutRequest</c>. Call on the apply thread.</summary>
    public KvError Put(ReadOnlySpan<byte> request, in ReplyHeader header, ResponseBuffer? reply)
    {
        RequireReadable(PutRequestView.TryRead(request, out PutRequestView put));
        if (put.Lease != 0 && !_leases.Exists(put.Lease))
            return KvError.LeaseNotFound;
        if ((put.KeepsValue || put.KeepsLease) && !Exists(put.Key))
        {
            Counts.Add(new OperationTally { Ranges = 1 });
            return KvError.KeyNotFound;
        }

        _writer.Begin();
        StoreView? view = PutStep.NeedsPrevious(put) ? _space.Backend.Hold() : null;
        ValueSlice? previous = PutStep.Run(_space, view, _writer, put, isAnswered: reply is not null);
        long revision = _writer.End();
        if (reply is not null)
            WriteReplies.AddPut(reply, header, revision, view, previous);
        if (view is not null)
            Backend.Release(view);
        return KvError.None;
    }

    /// <summary>Applies an encoded <c>DeleteRangeRequest</c>. Call on the apply thread.</summary>
    public KvError DeleteRange(ReadOnlySpan<byte> request, in ReplyHeader header, ResponseBuffer? reply)
    {
        RequireReadable(DeleteRangeRequestView.TryRead(request, out DeleteRangeRequestView deletion));
        _writer.Begin();
        if (deletion.WantsPrevious)
            _writer.CountRange();
        List<RowId>? previous = deletion.WantsPrevious && reply is not null ? [] : null;
        long deleted = _writer.DeleteRange(deletion.Range, previous);
        long revision = _writer.End();
        if (reply is null)
            return KvError.None;
        StoreView view = _space.Backend.Hold();
        WriteReplies.AddDelete(reply, header, revision, deleted, view, previous);
        Backend.Release(view);
        if (!_space.IsTooLarge(reply))
            return KvError.None;
        reply.Dispose();
        return KvError.AnswerTooLarge;
    }

    /// <summary>Applies an encoded <c>TxnRequest</c>. If <paramref name="reply"/> is null, its range operations are
    /// skipped. Call on the apply thread.</summary>
    public KvError Txn(ReadOnlySpan<byte> request, in ReplyHeader header, ResponseBuffer? reply)
    {
        RequireReadable(new TxnRequestView(request).TryCount(out _, out _, out _));
        return _txn.Write(request, _writer, header, reply);
    }

    /// <summary>Deletes sorted keys in one revision and returns how many existed. Call on the apply thread.</summary>
    public int DeleteKeys(IEnumerable<byte[]> sortedKeys)
    {
        _writer.Begin();
        int deleted = 0;
        foreach (byte[] key in sortedKeys)
            deleted += (int)_writer.DeleteRange(new KeyRange(key, []), previous: null);
        _writer.End();
        return deleted;
    }

    /// <summary>Makes older revisions unreadable immediately and deletes them in the background.
    /// <paramref name="finished"/> then runs on the compaction thread. Call on the apply thread.</summary>
    public KvError Compact(long revision, Action? finished = null)
    {
        long previous = _space.Compacted;
        if (revision <= previous)
            return KvError.Compacted;
        if (revision > _space.Current)
            return KvError.FutureRevision;

        // The announcement comes first, so that no thread takes the new revision for that of a finished compaction.
        StoreCompactor compactor = _compactor;
        compactor.Announce();
        lock (_space.IndexLock)
            _space.Compacted = revision;
        Span<byte> encoded = stackalloc byte[Revision.EncodedBytes];
        new Revision(revision, 0).Encode(encoded, isDelete: false);
        _space.Backend.Put(StoreBucket.Meta, MetaKeys.ScheduledCompaction, encoded);

        var job = new CompactionJob(revision, previous, KeepsHash: true, finished);
        _space.Backend.CommitAfterEntry(() => compactor.Begin(job));
        return KvError.None;
    }

    /// <summary>Finds the oldest revision at which a compaction would reach the goal, or come as close as it can.
    /// <paramref name="found"/> runs on the compaction thread. Thread-safe.</summary>
    public void FindCut(HistoryGoal goal, Action<HistoryCut> found) =>
        new HistorySearch(_space, _compactionLane, goal, found).Begin();

    /// <summary>Executes an encoded <c>RangeRequest</c> that passed <see cref="RequestChecks.Range"/>. The caller must
    /// dispose the reply. Thread-safe.</summary>
    public RangeReply Range(ReadOnlySpan<byte> request, in ReplyHeader header)
    {
        if (RangeRequestView.TryRead(request, out RangeRequestView range))
            return Range(range, header);
        var reply = RangeReply.Rent();
        reply.Error = KvError.Malformed;
        return reply;
    }

    /// <inheritdoc cref="Range(ReadOnlySpan{byte}, in ReplyHeader)"/>
    public RangeReply Range(in RangeRequestView range, in ReplyHeader header)
    {
        var reply = RangeReply.Rent();
        try
        {
            if (range.Range.IsSingle)
                RangeReader.ReadOne(_space, range, reply);
            else
                ReadSteps(range, reply);

            if (reply.Error == KvError.None)
                reply.Seal(header);
            return reply;
        }
        catch
        {
            reply.Dispose();
            throw;
        }
    }

    /// <summary>Executes an encoded read-only <c>TxnRequest</c> (<see cref="RequestChecks.IsReadOnly"/>) at one
    /// revision. <paramref name="ranges"/> is the number of reads, including comparisons. Thread-safe.</summary>
    public KvError ReadTxn(ReadOnlySpan<byte> request, in ReplyHeader header, ResponseBuffer reply, out int ranges)
    {
        ReadPoint point = _space.BeginRead();
        try
        {
            TxnEvaluator run = _readRuns.Rent();
            KvError error = run.Read(request, point, header, reply);
            ranges = run.Ranges;
            _readRuns.Return(run);
            return error;
        }
        catch
        {
            reply.Dispose();
            throw;
        }
        finally
        {
            KeySpace.EndRead(point);
        }
    }

    /// <summary>Starts a streamed response to an encoded <c>RangeRequest</c> that passed
    /// <see cref="RequestChecks.RangeStream"/>. Thread-safe.</summary>
    public RangeStream OpenStream(ReadOnlySpan<byte> request, int messageBytes) =>
        new(_space, request, messageBytes);

    /// <summary>Computes the hash of the keys from <see cref="HashSource.Memory"/>.</summary>
    public KvError HashKv(long revision, out KeyValueHash hash) =>
        HashKv(revision, HashSource.Memory, out hash, CancellationToken.None);

    /// <summary>Computes the hash of the keys at a revision (0 means current). Thread-safe, but it walks the whole
    /// index, so do not call it on a latency-sensitive thread.</summary>
    public KvError HashKv(long revision, HashSource source, out KeyValueHash hash, CancellationToken cancellation)
    {
        // A new store accepts a compaction at revision 0, whose hash must not stand for the current one.
        hash = default;
        if (revision > 0 && _compactor.Hashes.TryGet(revision, out hash))
            return KvError.None;

        ReadPoint point = _space.BeginRead();
        bool isInIndex = true;
        try
        {
            long at = revision > 0 ? revision : point.Current;
            KvError error = point.CheckReadable(at);
            if (error != KvError.None)
                return error;
            var prepared = new StoreHash(_space, point, at);

            // No compaction should wait for a pass over the file.
            isInIndex = false;
            point.LeaveIndex();
            hash = prepared.Compute(source, cancellation);
            return KvError.None;
        }
        finally
        {
            if (isInIndex)
                point.LeaveIndex();
            Backend.Release(point.View);
        }
    }

    /// <summary>Whether a revision is readable and has a key. Thread-safe.</summary>
    public bool HasKeyAt(long revision)
    {
        ReadPoint point = _space.BeginRead();
        try
        {
            return point.CheckReadable(revision) == KvError.None
                && StoreHash.HasVisibleKey(_space, point.Index, revision);
        }
        finally
        {
            KeySpace.EndRead(point);
        }
    }

    /// <summary>Passes changes to <paramref name="sink"/> in order, starting at <paramref name="fromRevision"/>, and
    /// returns the next revision to read. It reads whole revisions, at least one, until it reaches
    /// <paramref name="revisionsMax"/> or <paramref name="bytesMax"/>. Compacted changes may be missing. Thread-safe.
    /// </summary>
    public long ReadChanges(long fromRevision, int revisionsMax, int bytesMax, IHistorySink sink) =>
        StoreHistory.Read(_space, fromRevision, revisionsMax, bytesMax, sink);

    /// <inheritdoc/>
    public void ReadRevision(Revision from, IRevisionSink sink) => StoreHistory.ReadRevision(_space, from, sink);

    /// <summary>Looks for the row that makes the file's checksum fail. Thread-safe, but it reads the whole store.
    /// </summary>
    /// <exception cref="CorruptDataException">Names a damaged key.</exception>
    public void CheckEachRow(CancellationToken cancellation) => StoreHistory.Check(_space, cancellation);

    /// <summary>Gets a key's encoded KeyValue at a revision. Returns false if the key did not exist or the revision is
    /// not readable. Thread-safe.</summary>
    public bool TryGetAt(ReadOnlySpan<byte> key, long revision, out ReadOnlyMemory<byte> keyValue)
    {
        keyValue = default;
        KeyState state;
        StoreView view;
        lock (_space.IndexLock)
        {
            if (_space.CheckReadable(revision) != KvError.None || !_space.Index.TryGet(key, revision, out state))
                return false;
            view = _space.Backend.Hold();
        }

        try
        {
            keyValue = view.Keep(view.Find(state.Row));
            return true;
        }
        finally
        {
            Backend.Release(view);
        }
    }

    /// <summary>Replaces all keys with those of another store. Reads use the old keys until the new index is ready, and
    /// reads in progress finish on the old keys. Leases must be restored first. Call on the apply thread, between
    /// entries.</summary>
    internal void Restore(OpenedStore next)
    {
        RestoredKeys keys = StoreRestore.Run(next, next.View, _leases);
        StoreView old = _space.Replace(next, keys);
        _space.Backend.CloseReplaced(old);
        ResumeCompaction(keys);
        Changes?.Restore(keys.Current);
    }

    private void ResumeCompaction(RestoredKeys keys)
    {
        var compactor = new StoreCompactor(_space, _compactionLane, _compactions)
        {
            FinishedRevision = keys.Unfinished?.Previous ?? keys.Compacted,
        };
        _compactor = compactor;
        if (keys.Unfinished is not { } unfinished)
            return;
        compactor.Announce();
        compactor.Begin(unfinished);
    }

    private static void RequireReadable([DoesNotReturnIf(false)] bool isReadable)
    {
        if (!isReadable)
            CorruptDataException.Throw(DamagedPart.Other, "log", "an entry contains a malformed request");
    }

    private bool Exists(ReadOnlySpan<byte> key)
    {
        lock (_space.IndexLock)
            return _space.Index.TryGet(key, _space.Current, out _);
    }

    private void ReadSteps(in RangeRequestView range, RangeReply reply)
    {
        ReadPoint point = _space.BeginRead();
        reply.Own(point.View);
        reply.Revision = point.Current;
        try
        {
            long at = range.Revision > 0 ? range.Revision : point.Current;
            reply.Error = point.CheckReadable(at);
            if (reply.Error == KvError.None)
                RangeReader.Read(_space, point, at, range, reply);
        }
        finally
        {
            // Always end the read, or it would block all later compactions.
            point.LeaveIndex();
        }
    }
}
