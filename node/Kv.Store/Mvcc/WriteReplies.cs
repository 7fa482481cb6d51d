using Kv.Wire;

namespace Kv.Store;

/// <summary>Encodes the responses to writes and transactions. A nested response is written first, and its length is
/// inserted afterwards.
/// <code>
/// PutResponse          { 1 header | 2 previous }
/// DeleteRangeResponse  { 1 header | 2 deleted   | 3 previous, ... }
/// TxnResponse          { 1 header | 2 succeeded | 3 ResponseOp, ... }
/// ResponseOp           { 1 range, 2 put, 3 delete or 4 txn }
/// </code></summary>
internal static class WriteReplies
{
    private const int HeaderField = 1;
    private const int NumberField = 2;
    private const int PutPreviousField = 2;
    private const int DeletePreviousField = 3;
    private const int OperationField = 3;

    /// <param name="previous">Null if the key did not exist, or its previous value is not wanted.</param>
    public static void AddPut(
        ResponseBuffer reply, in ReplyHeader header, long revision, StoreView? view, ValueSlice? previous)
    {
        InsertHead(reply, reply.End, header, revision, number: 0);
        if (previous is not { } row)
            return;
        var rows = RangeReply.Rent(view!);
        rows.Slices.Add(row);
        rows.SealRows(PutPreviousField);
        reply.Append(rows);
    }

    public static void AddDelete(
        ResponseBuffer reply, in ReplyHeader header, long revision, long deleted, StoreView view,
        List<RowId>? previous)
    {
        InsertHead(reply, reply.End, header, revision, deleted);
        if (previous is not { Count: > 0 })
            return;
        var rows = RangeReply.Rent(view);
        foreach (RowId row in previous)
            rows.Slices.Add(view.Find(row));
        rows.SealRows(DeletePreviousField);
        reply.Append(rows);
    }

    /// <summary>Starts the response of a nested transaction, which has an empty header.</summary>
    public static void AddNestedHead(ResponseBuffer reply, bool succeeded)
    {
        var writer = new ProtoWriter(reply.Append(2 + ProtoWriter.SizeOfNumber(succeeded ? 1 : 0)));
        writer.Begin(HeaderField, 0);
        writer.Number(NumberField, succeeded ? 1 : 0);
    }

    /// <summary>Turns everything from <paramref name="start"/> on into one ResponseOp.</summary>
    public static void EndOperation(ResponseBuffer reply, in ResponseBuffer.Position start, RequestOpKind kind)
    {
        long length = reply.EncodedBytes - start.EncodedBytes;
        long operation = ProtoWriter.SizeOfMessage(length);
        var writer = new ProtoWriter(reply.Insert(start, (int)(ProtoWriter.SizeOfMessage(operation) - length)));
        writer.Begin(OperationField, operation);
        writer.Begin((int)kind, length);
    }

    /// <summary>Inserts the header, and the number that follows it unless that is 0.</summary>
    public static void InsertHead(
        ResponseBuffer reply, in ResponseBuffer.Position at, in ReplyHeader header, long revision, long number)
    {
        var writer = new ProtoWriter(reply.Insert(at, header.SizeOf(revision) + ProtoWriter.SizeOfNumber(number)));
        header.Write(ref writer, revision);
        writer.Number(NumberField, number);
    }
}
