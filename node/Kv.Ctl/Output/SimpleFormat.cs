using Etcdserverpb;
using Google.Protobuf;
using Kv.Ctl.Formats;
using Kv.Ctl.Parsing;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>The default format for responses with keys: each key and each value on a line of its own.</summary>
internal sealed class SimpleFormat(TextOutput output, bool isHex, bool omitsKeys)
{
    public void Write(IMessage response)
    {
        switch (response)
        {
            case RangeResponse range:
                WritePairs(range.Kvs);
                break;
            case PutResponse put:
                output.Append("OK").EndLine();
                WritePair(put.PrevKv);
                break;
            case DeleteRangeResponse delete:
                output.Append(delete.Deleted).EndLine();
                WritePairs(delete.PrevKvs);
                break;
            case TxnResponse txn:
                WriteTxn(txn);
                break;
            case WatchResponse watch:
                WriteEvents(watch.Events);
                break;
            default:
                throw new ArgumentException("The response has no keys.", nameof(response));
        }
    }

    private void WriteTxn(TxnResponse txn)
    {
        output.Append(txn.Succeeded ? "SUCCESS" : "FAILURE").EndLine();
        foreach (ResponseOp operation in txn.Responses)
        {
            output.EndLine();
            Write(Responses.Unwrap(operation));
        }
    }

    private void WriteEvents(IEnumerable<Event> events)
    {
        foreach (Event change in events)
        {
            output.Append(Responses.TypeOf(change)).EndLine();
            WritePair(change.PrevKv);
            WritePair(change.Kv);
        }
    }

    private void WritePairs(IEnumerable<KeyValue> pairs)
    {
        foreach (KeyValue pair in pairs)
            WritePair(pair);
    }

    private void WritePair(KeyValue? pair)
    {
        if (pair is null)
            return;
        if (!omitsKeys)
            WriteLine(pair.Key);
        WriteLine(pair.Value);
    }

    private void WriteLine(ByteString bytes)
    {
        if (isHex)
            GoString.WriteHex(bytes.Span, output);
        else
            output.Append(bytes.Span);
        output.EndLine();
    }
}
