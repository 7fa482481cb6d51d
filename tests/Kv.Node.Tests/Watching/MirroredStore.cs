using Etcdserverpb;
using Google.Protobuf;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Store.Watching;
using Mvccpb;

namespace Kv.Node.Tests.Watching;

/// <summary>Mirrors the in-memory store's changes into a real store, whose lanes run at random times.</summary>
internal sealed class MirroredStore(int seed) : IHistory, IChangeSink, IDisposable
{
    private readonly StoreHarness _harness = new(seed);
    private readonly Random _random = new(seed);

    public MvccStore Store => _harness.Store;

    public Action? OnRead { get; set; }

    public long CurrentRevision => Store.CurrentRevision;

    public long CompactRevision => Store.CompactRevision;

    public void Publish(long revision, ReadOnlySpan<Change> changes)
    {
        var txn = new TxnRequest();
        foreach (Change change in changes)
            txn.Success.Add(ToRequest(change));
        Assert.Equal(KvError.None, _harness.Apply(txn).Error);
        Assert.Equal(revision, Store.CurrentRevision);
        Work();
    }

    public void Restore(long revision) => throw new NotSupportedException("This twin lives the same life.");

    public void Compact(long revision)
    {
        _harness.Apply(new CompactionRequest { Revision = revision }); // fails if already compacted
        Work();
    }

    public long ReadChanges(long fromRevision, int revisionsMax, int bytesMax, IHistorySink sink)
    {
        OnRead?.Invoke();
        return Store.ReadChanges(fromRevision, revisionsMax, bytesMax, sink);
    }

    public void ReadRevision(Revision from, IRevisionSink sink) => Store.ReadRevision(from, sink);

    public bool TryGetAt(ReadOnlySpan<byte> key, long revision, out ReadOnlyMemory<byte> keyValue) =>
        Store.TryGetAt(key, revision, out keyValue);

    public void Dispose() => _harness.Dispose();

    private static RequestOp ToRequest(Change change)
    {
        KeyValue changed = KeyValue.Parser.ParseFrom(change.KeyValue.Span);
        var key = ByteString.CopyFrom(change.Key.Span);
        return change.IsDelete
            ? new RequestOp { RequestDeleteRange = new DeleteRangeRequest { Key = key } }
            : new RequestOp { RequestPut = new PutRequest { Key = key, Value = changed.Value } };
    }

    private void Work()
    {
        if (_random.Next(3) == 0)
            _harness.Tick();
        if (_random.Next(3) == 0)
            _harness.CommitLane.RunOne();
        if (_random.Next(3) == 0)
            _harness.CompactionLane.RunOne();
    }
}
