using Etcdserverpb;
using Kv.Wire;

namespace Kv.Store;

/// <summary>The branches that a transaction and its nested transactions would take at one revision. They are found by
/// running its <see cref="ComparisonsOnlyTxn"/> as a read.</summary>
internal sealed class TakenBranches
{
    // The fields of TxnResponse, and the field of a nested transaction in ResponseOp.
    private const int HeaderField = 1;
    private const int SucceededField = 2;
    private const int ResponsesField = 3;
    private const int NestedField = 4;

    private readonly Queue<bool> _outcomes = new();

    /// <summary>The revision at which the comparisons were evaluated.</summary>
    public long Revision { get; private set; }

    /// <summary>Evaluates the comparisons of a transaction that has passed <see cref="RequestChecks"/>. Thread-safe.
    /// </summary>
    /// <returns>Null if so many transactions are nested that their responses exceed the store's limit.</returns>
    public static TakenBranches? Find(MvccStore store, ReadOnlySpan<byte> txn)
    {
        using var buffer = new ResponseBuffer();
        if (store.ReadTxn(ComparisonsOnlyTxn.Of(txn), header: default, buffer, out _) != KvError.None)
            return null;
        byte[] response = new byte[buffer.EncodedBytes];
        buffer.CopyTo(response);

        var branches = new TakenBranches();
        foreach (ReadOnlySpan<byte> header in new MessageList(response, HeaderField))
            branches.Revision = ResponseHeader.Parser.ParseFrom(header).Revision;
        branches.Collect(response);
        return branches;
    }

    /// <summary>Whether the comparisons of the next transaction hold. The outermost transaction comes first, and each
    /// nested one follows in the order in which it would run.</summary>
    public bool Next() => _outcomes.Dequeue();

    // The generated parser would refuse the deepest nesting that a transaction may have.
    private void Collect(ReadOnlySpan<byte> response)
    {
        bool succeeded = false;
        var reader = new ProtoReader(response);
        while (reader.MoveNext())
        {
            if (reader.Field == SucceededField)
                succeeded = reader.Boolean();
        }

        _outcomes.Enqueue(succeeded);
        foreach (ReadOnlySpan<byte> operation in new MessageList(response, ResponsesField))
        {
            foreach (ReadOnlySpan<byte> nested in new MessageList(operation, NestedField))
                Collect(nested);
        }
    }
}
