using Kv.Wire;

namespace Kv.Store;

/// <summary>Copies an encoded transaction without its reads, puts and deletions. The copy keeps the comparisons and the
/// nested transactions, so it takes the same branches and changes nothing. It is never larger than the original.
/// </summary>
internal static class ComparisonsOnlyTxn
{
    private const int CompareField = 1;
    private const int SuccessField = 2;
    private const int FailureField = 3;

    public static byte[] Of(ReadOnlySpan<byte> txn)
    {
        byte[] copy = new byte[SizeOfTxn(txn)];
        var writer = new ProtoWriter(copy);
        WriteTxn(txn, ref writer);
        return copy;
    }

    private static int SizeOfTxn(ReadOnlySpan<byte> txn)
    {
        var view = new TxnRequestView(txn);
        int size = SizeOfBranch(view.Success) + SizeOfBranch(view.Failure);
        foreach (ReadOnlySpan<byte> compare in view.Compares)
            size += ProtoWriter.SizeOfMessage(compare.Length);
        return size;
    }

    private static int SizeOfBranch(MessageList operations)
    {
        int size = 0;
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind == RequestOpKind.Txn)
                size += ProtoWriter.SizeOfMessage(ProtoWriter.SizeOfMessage(SizeOfTxn(operation.Request)));
        }

        return size;
    }

    private static void WriteTxn(scoped ReadOnlySpan<byte> txn, ref ProtoWriter writer)
    {
        var view = new TxnRequestView(txn);
        foreach (ReadOnlySpan<byte> compare in view.Compares)
            writer.ExplicitBytes(CompareField, compare);
        WriteBranch(SuccessField, view.Success, ref writer);
        WriteBranch(FailureField, view.Failure, ref writer);
    }

    private static void WriteBranch(int field, scoped MessageList operations, ref ProtoWriter writer)
    {
        foreach (ReadOnlySpan<byte> message in operations)
        {
            RequestOpView.TryRead(message, out RequestOpView operation);
            if (operation.Kind != RequestOpKind.Txn)
                continue;
            int size = SizeOfTxn(operation.Request);
            writer.Begin(field, ProtoWriter.SizeOfMessage(size));
            writer.Begin((int)RequestOpKind.Txn, size);
            WriteTxn(operation.Request, ref writer);
        }
    }
}
