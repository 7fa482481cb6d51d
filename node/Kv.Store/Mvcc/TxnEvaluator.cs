namespace Kv.Store;

/// <summary>Executes an encoded transaction in three passes. The first evaluates all comparisons, including nested
/// ones, against the initial state and records the chosen branches. The second validates the operations in those
/// branches. The third runs them in order; each sees the effects of the earlier ones.</summary>
internal sealed class TxnEvaluator(KeySpace space, ILeaseAttachments leases)
{
    private static readonly bool[] Succeeded = [true];
    private static readonly bool[] Failed = [false];

    private readonly List<bool> _path = [];

    private ReadPoint _point;
    private StoreWriter? _writer;

    // Null if no client is waiting, or the response has become too large. Range operations are skipped then.
    private ResponseBuffer? _reply;
    private int _step;
    private OperationTally _looked;

    // Headers inside a transaction's response contain only the revision.
    private static ReplyHeader Inner => default;

    /// <summary>The number of reads, excluding those that <see cref="StoreWriter"/> counts.</summary>
    public int Ranges => _looked.Ranges;

    // The revision that the transaction's reads see. It includes the transaction's own writes so far.
    private long Revision => _writer?.Revision ?? _point.Current;

    private StoreView View => _point.View;

    /// <summary>The branches that the last transaction and its nested ones took, in the order of their evaluation.
    /// </summary>
    public bool[] CopyPath() => _path is [var only] ? only ? Succeeded : Failed : [.. _path];

    /// <summary>Runs a write transaction on the apply thread. If <paramref name="reply"/> is null, its range operations
    /// are skipped.</summary>
    public KvError Write(ReadOnlySpan<byte> txn, StoreWriter writer, in ReplyHeader header, ResponseBuffer? reply)
    {
        StoreView view = space.Backend.Hold();
        Start(space.ReadHere(view), reply);
        _writer = writer;
        writer.Begin();
        KvError error = Run(txn);
        long revision = error == KvError.None ? writer.End() : 0;

        // etcd uses separate transactions for the checks and the writes, and counts both.
        writer.Counts.Add(_looked);
        _writer = null;
        Backend.Release(view);
        return error == KvError.None && reply is not null ? Answer(header, revision) : error;
    }

    /// <summary>Runs a read-only transaction at one revision. Any thread may call this on its own instance.</summary>
    public KvError Read(ReadOnlySpan<byte> txn, in ReadPoint point, in ReplyHeader header, ResponseBuffer reply)
    {
        Start(point, reply);
        KvError error = Run(txn);
        if (error == KvError.None)
            error = Answer(header, point.Current);
        _point = default; // a pooled instance must not keep a replaced store alive
        return error;
    }

    private void Start(in ReadPoint point, ResponseBuffer? reply)
    {
        _point = point;
        _path.Clear();
        _reply = reply;
        _looked = default;
    }

    private KvError Answer(in ReplyHeader header, long revision)
    {
        if (_reply is null)
            return KvError.AnswerTooLarge;
        WriteReplies.InsertHead(_reply, at: default, header, revision, _path[0] ? 1 : 0);
        _reply = null;
        return KvError.None;
    }

    private KvError Run(ReadOnlySpan<byte> txn)
    {
        Evaluate(txn);
        _step = 0;
        KvError error = Check(txn);
        if (error != KvError.None)
            return error;

        _step = 0;
        Execute(txn);
        return KvError.None;
    }

    private void Evaluate(ReadOnlySpan<byte> message)
    {
        var txn = new TxnRequestView(message);
        var comparison = new Comparison(space, _point);
        bool succeeded = true;
        foreach (ReadOnlySpan<byte> encoded in txn.Compares)
        {
            CompareView.TryRead(encoded, out CompareView compare);
            _looked.Ranges++;
            succeeded = comparison.Holds(compare);
            if (!succeeded)
                break;
        }

        _path.Add(succeeded);
        foreach (ReadOnlySpan<byte> encoded in txn.Branch(succeeded))
        {
            RequestOpView.TryRead(encoded, out RequestOpView operation);
            if (operation.Kind == RequestOpKind.Txn)
                Evaluate(operation.Request);
        }
    }

    private KvError Check(ReadOnlySpan<byte> message)
    {
        foreach (ReadOnlySpan<byte> encoded in new TxnRequestView(message).Branch(_path[_step++]))
        {
            RequestOpView.TryRead(encoded, out RequestOpView operation);
            KvError error = operation.Kind switch
            {
                RequestOpKind.Put => CheckPut(operation.Request),
                RequestOpKind.Range => CheckRange(operation.Request),
                RequestOpKind.Txn => Check(operation.Request),
                _ => KvError.None,
            };
            if (error != KvError.None)
                return error;
        }

        return KvError.None;
    }

    private KvError CheckPut(ReadOnlySpan<byte> message)
    {
        PutRequestView.TryRead(message, out PutRequestView put);
        if (put.Lease != 0 && !leases.Exists(put.Lease))
            return KvError.LeaseNotFound;
        if (!put.KeepsValue && !put.KeepsLease)
            return KvError.None;
        _looked.Ranges++;
        lock (space.IndexLock)
            return _point.Index.TryGet(put.Key, _point.Current, out _) ? KvError.None : KvError.KeyNotFound;
    }

    private KvError CheckRange(ReadOnlySpan<byte> message)
    {
        RangeRequestView.TryRead(message, out RangeRequestView range);
        if (range.Revision > _point.Current)
            return KvError.FutureRevision;
        return range.Revision != 0 && range.Revision < _point.Compacted ? KvError.Compacted : KvError.None;
    }

    private void Execute(ReadOnlySpan<byte> message)
    {
        foreach (ReadOnlySpan<byte> encoded in new TxnRequestView(message).Branch(_path[_step++]))
        {
            RequestOpView.TryRead(encoded, out RequestOpView operation);
            ResponseBuffer.Position start = _reply?.End ?? default;
            switch (operation.Kind)
            {
                case RequestOpKind.Put:
                    Put(operation.Request);
                    break;
                case RequestOpKind.DeleteRange:
                    DeleteRange(operation.Request);
                    break;
                case RequestOpKind.Range:
                    CountRange();
                    _reply?.Append(Range(operation.Request));
                    break;
                case RequestOpKind.Txn:
                    if (_reply is not null)
                        WriteReplies.AddNestedHead(_reply, _path[_step]);
                    Execute(operation.Request);
                    break;
                default:
                    continue;
            }

            EndOperation(start, operation.Kind);
        }
    }

    private void EndOperation(in ResponseBuffer.Position start, RequestOpKind kind)
    {
        if (_reply is null)
            return;
        WriteReplies.EndOperation(_reply, start, kind);
        if (!space.IsTooLarge(_reply))
            return;
        _reply.Dispose();
        _reply = null;
    }

    private void Put(ReadOnlySpan<byte> message)
    {
        PutRequestView.TryRead(message, out PutRequestView put);
        ValueSlice? previous = PutStep.Run(space, View, _writer!, put, isAnswered: _reply is not null);
        if (_reply is not null)
            WriteReplies.AddPut(_reply, Inner, Revision, View, previous);
    }

    private void DeleteRange(ReadOnlySpan<byte> message)
    {
        DeleteRangeRequestView.TryRead(message, out DeleteRangeRequestView request);
        if (request.WantsPrevious)
            CountRange();
        List<RowId>? previous = request.WantsPrevious && _reply is not null ? [] : null;
        long deleted = _writer!.DeleteRange(request.Range, previous);
        if (_reply is not null)
            WriteReplies.AddDelete(_reply, Inner, Revision, deleted, View, previous);
    }

    private void CountRange()
    {
        if (_writer is null)
            _looked.Ranges++;
        else
            _writer.CountRange();
    }

    private RangeReply Range(ReadOnlySpan<byte> message)
    {
        RangeRequestView.TryRead(message, out RangeRequestView request);
        var rows = RangeReply.Rent(View);
        try
        {
            rows.Revision = Revision;
            long at = request.Revision > 0 ? request.Revision : Revision;
            RangeReader.Read(space, _point, at, request, rows, _reply!.HeldBytes);
            rows.Seal(Inner);
            return rows;
        }
        catch
        {
            rows.Dispose();
            throw;
        }
    }
}
