using System.Text;
using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Node.Tests.Store;

/// <summary>Shorthand for building requests. <c>+a</c> puts a, <c>-a</c> deletes it, <c>-a c</c> deletes from a to c,
/// and <c>=a</c> reads it. <c>(+a,-b|+c)</c> is a nested transaction with its two branches. <c>va</c> puts a
/// and keeps its value, and <c>la</c> keeps its lease.</summary>
internal static class Some
{
    public static ByteString Bytes(this string text) => ByteString.CopyFrom(text, Encoding.Latin1);

    public static PutRequest Put(string key, string value = "", long lease = 0) =>
        new() { Key = key.Bytes(), Value = value.Bytes(), Lease = lease };

    public static RangeRequest Range(string key, string end = "") =>
        new() { Key = key.Bytes(), RangeEnd = end.Bytes() };

    public static DeleteRangeRequest Delete(string key, string end = "") =>
        new() { Key = key.Bytes(), RangeEnd = end.Bytes() };

    public static RequestOp Op(IMessage request) => request switch
    {
        PutRequest put => new RequestOp { RequestPut = put },
        RangeRequest range => new RequestOp { RequestRange = range },
        DeleteRangeRequest deletion => new RequestOp { RequestDeleteRange = deletion },
        _ => new RequestOp { RequestTxn = (TxnRequest)request },
    };

    public static IEnumerable<RequestOp> Puts(int count) =>
        Enumerable.Range(0, count).Select(number => Op(Put($"key{number}")));

    public static TxnRequest Txn(IEnumerable<RequestOp> success) => new() { Success = { success } };

    public static TxnRequest Txn(string[] success) => Txn(Ops(success));

    public static IEnumerable<RequestOp> Ops(string[] texts) => texts.Select(text => Op(Parse(text)));

    private static IMessage Parse(string text)
    {
        if (text[0] == '(')
        {
            string[] branches = text[1..^1].Split('|');
            return new TxnRequest { Success = { Branch(branches[0]) }, Failure = { Branch(branches[1]) } };
        }

        string[] keys = text[1..].Split(' ');
        string end = keys.Length > 1 ? keys[1] : "";
        return text[0] switch
        {
            '+' => Put(keys[0]),
            'v' => new PutRequest { Key = keys[0].Bytes(), IgnoreValue = true },
            'l' => new PutRequest { Key = keys[0].Bytes(), IgnoreLease = true },
            '-' => Delete(keys[0], end),
            '=' => Range(keys[0], end),
            _ => throw new ArgumentException(text),
        };
    }

    private static IEnumerable<RequestOp> Branch(string text) =>
        Ops(text.Split(',', StringSplitOptions.RemoveEmptyEntries));
}
