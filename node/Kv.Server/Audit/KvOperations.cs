using Kv.Store;

namespace Kv.Server.Audit;

/// <summary>Visits the operations of a request to the KV service, without their values.</summary>
/// <param name="path">The branch that each transaction took, in order of execution. If it is null, both branches are
/// visited.</param>
internal struct KvOperations(IReadOnlyList<bool>? path, KvOperations.IVisitor visitor)
{
    // Refused requests are logged too, and their nesting depth may not have been validated.
    private const int DepthMax = 32;

    private int _step;

    public interface IVisitor
    {
        /// <param name="operation">"get", "put", "delete" or "compare".</param>
        void Visit(string operation, KeyRange keys, long lease);
    }

    public void Visit(RequestOpKind kind, ReadOnlySpan<byte> request, int depth = 0)
    {
        switch (kind)
        {
            case RequestOpKind.Range when RangeRequestView.TryRead(request, out RangeRequestView range):
                visitor.Visit("get", range.Range, lease: 0);
                break;
            case RequestOpKind.Put when PutRequestView.TryRead(request, out PutRequestView put):
                visitor.Visit("put", new KeyRange(put.Key, []), put.Lease);
                break;
            case RequestOpKind.DeleteRange when DeleteRangeRequestView.TryRead(request, out var gone):
                visitor.Visit("delete", gone.Range, lease: 0);
                break;
            case RequestOpKind.Txn when depth < DepthMax || path is not null:
                VisitTxn(new TxnRequestView(request), depth + 1);
                break;
        }
    }

    private void VisitTxn(TxnRequestView txn, int depth)
    {
        foreach (ReadOnlySpan<byte> encoded in txn.Compares)
        {
            if (CompareView.TryRead(encoded, out CompareView compare))
                visitor.Visit("compare", compare.Range, lease: 0);
        }

        bool? succeeded = path?[_step++];
        if (succeeded != false)
            VisitAll(txn.Success, depth);
        if (succeeded != true)
            VisitAll(txn.Failure, depth);
    }

    private void VisitAll(MessageList operations, int depth)
    {
        foreach (ReadOnlySpan<byte> encoded in operations)
        {
            if (RequestOpView.TryRead(encoded, out RequestOpView operation))
                Visit(operation.Kind, operation.Request, depth);
        }
    }
}
