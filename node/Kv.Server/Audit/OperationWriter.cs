using Kv.Store;

namespace Kv.Server.Audit;

/// <summary>Adds the operations of a request to its audit line. A client must not be able to hide a write by padding
/// the request with other operations. So once a line is long, only writes and audited reads are added, with shorter
/// keys. The line of a refused request stays short, because any client could otherwise flood the log.</summary>
internal sealed class OperationWriter(AuditLine line, AuditedKeys audited, bool isRefused) : KvOperations.IVisitor
{
    private const int UsualBytes = 16 * 1024;
    private const int RefusalBytesMax = 4096;
    private const int BytesMax = 1 << 20;
    private const int ShortKeyBytes = 200;

    private long _omitted;

    public void Write(KvRequest request)
    {
        line.Number("revision"u8, request.Revision);
        if (request.TxnPath is [bool succeeded, ..])
            line.Json.WriteBoolean("succeeded"u8, succeeded);
        line.Json.WriteStartArray("ops"u8);
        new KvOperations(request.TxnPath, this).Visit(request.Kind, request.Body.Span);
        line.Json.WriteEndArray();
        line.Number("moreOps"u8, _omitted);
    }

    public void Visit(string operation, KeyRange keys, long lease)
    {
        if (operation == "compare" && !audited.Overlap(keys))
            return;
        long bytes = line.Json.BytesCommitted + line.Json.BytesPending;
        bool isLong = bytes > UsualBytes;
        if (bytes > (isRefused ? RefusalBytesMax : BytesMax)
            || (isLong && operation is not ("put" or "delete") && !audited.Overlap(keys)))
        {
            _omitted++;
            return;
        }

        line.Json.WriteStartObject();
        line.Text("op"u8, operation);
        line.Key("key"u8, keys.Key, isLong ? ShortKeyBytes : AuditLine.TextLengthMax);
        line.Key("end"u8, keys.End, isLong ? ShortKeyBytes : AuditLine.TextLengthMax);
        line.Id("lease"u8, lease);
        line.Json.WriteEndObject();
    }
}
