using System.Buffers;
using Kv.Wire;

namespace Kv.Store;

/// <summary>Executes an encoded transaction in three passes. The first evaluates all comparisons, including nested
/// ones, against the initial state and records the chosen branches. The second validates the operations in those
/// branches. The third runs them in order; each sees the effects of the earlier ones.</summary>
internal sealed class TxnEvaluator(KeySpace space, ILeaseAttachments leases)
{
    private readonly List<bool> _path = [];
    private readonly List<Revision> _previous = [];
    private readonly SliceList _slices = new();
    private readonly TxnReply _reply = new();
    private ReadPoint _point;
    private StoreWriter? _writer;
    private bool _isAnswered;
    private int _step;
    private OperationTally _looked;

    // Headers inside a transaction's response contain only the revision.
    private static ReplyHeader Inner => default;

    /// <summary>The number of reads, excluding those that <see cref="StoreWriter"/> counts.</summary>
    public int Ranges => _looked.Ranges;

    // The revision that the transaction's reads see. It includes the transaction's own writes so far.
    private long Revision => _writer?.Revision ?? _point.Current;

    private StoreView View => _point.View;

    // Range operations are skipped if no client is waiting or the response is already too large.
    private bool NeedsResponse => _isAnswered && !_reply.IsTooLarge;

    /// <summary>Runs a write transaction on the apply thread. If <paramref name="reply"/> is null, its range operations
    /// are skipped.</summary>
    public KvError Write(
        ReadOnlySpan<byte> txn, StoreWriter writer, in ReplyHeader header, IBufferWriter<byte>? reply)
    {
        StoreView view = space.Backend.Hold();
        Start(space.ReadHere(view), reply);
        _writer = writer;
        _isAnswered = reply is not null;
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
    public KvError Read(
        ReadOnlySpan<byte> txn, in ReadPoint point, in ReplyHeader header, IBufferWriter<byte> reply)
    {
        Start(point, reply);
        _isAnswered = true;
        KvError error = Run(txn);
        if (error == KvError.None)
            error = _reply.LacksMemory ? KvError.Overloaded : Answer(header, point.Current);
        _point = default; // a pooled instance must not keep a replaced store alive
        return error;
    }

    private void Start(in ReadPoint point, IBufferWriter<byte>? reply)
    {
        _point = point;
        _path.Clear();
        _reply.Start(space.AnswerBytesMax, reply);
        _looked = default;
    }

    private KvError Answer(in ReplyHeader header, long revision)
    {
        if (_reply.IsTooLarge)
            return KvError.AnswerTooLarge;
        _reply.Finish(header, revision, _path[0]);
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
                    if (NeedsResponse)
                        Range(operation.Request);
                    break;
                case RequestOpKind.Txn:
                    int start = _reply.BeginNested(_path[_step]);
                    Execute(operation.Request);
                    _reply.EndNested(start);
                    break;
            }
        }
    }

    private void Put(ReadOnlySpan<byte> message)
    {
        PutRequestView.TryRead(message, out PutRequestView put);
        ReadOnlySpan<byte> previous = PutStep.Run(space, View, _writer!, put);
        int length = WriteReplies.SizeOfPut(Inner, Revision, previous.Length);
        if (!_reply.TryAddResponse(RequestOpKind.Put, length, out Span<byte> response))
            return;
        var writer = new ProtoWriter(response);
        WriteReplies.WritePut(ref writer, Inner, Revision, previous);
    }

    private void DeleteRange(ReadOnlySpan<byte> message)
    {
        DeleteRangeRequestView.TryRead(message, out DeleteRangeRequestView request);
        if (request.WantsPrevious)
            CountRange();
        bool wantsPrevious = request.WantsPrevious && NeedsResponse;
        long deleted = _writer!.DeleteRange(request.Range, wantsPrevious ? _previous : null);
        foreach (Revision revision in _previous)
            _slices.Add(View.Find(revision));

        long length = WriteReplies.SizeOfDelete(Inner, Revision, deleted, _slices);
        if (_reply.TryAddResponse(RequestOpKind.DeleteRange, length, out Span<byte> response))
        {
            var writer = new ProtoWriter(response);
            WriteReplies.WriteDelete(ref writer, Inner, Revision, deleted, _slices, View);
        }

        _previous.Clear();
        _slices.Clear();
    }

    private void CountRange()
    {
        if (_writer is null)
            _looked.Ranges++;
        else
            _writer.CountRange();
    }

    private void Range(ReadOnlySpan<byte> message)
    {
        RangeRequestView.TryRead(message, out RangeRequestView request);
        using var reply = RangeReply.Rent();
        bool isHeld = View.Pages.TryHold();
        Invariant.Require(isHeld);
        reply.Own(View);
        reply.Revision = Revision;
        RangeReader.Read(space, _point, request.Revision > 0 ? request.Revision : Revision, request, reply);
        reply.Seal(Inner);
        if (!_reply.TryAddResponse(RequestOpKind.Range, reply.EncodedBytes, out Span<byte> response))
            return;
        int copied = reply.CopyTo(response);
        Invariant.Require(copied == reply.EncodedBytes);
    }
}
