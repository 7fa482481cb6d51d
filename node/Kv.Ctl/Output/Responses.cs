using Etcdserverpb;
using Google.Protobuf;
using Mvccpb;

namespace Kv.Ctl.Output;

/// <summary>Accessors that the output formats share.</summary>
internal static class Responses
{
    /// <summary>The header is field 1 of every response, and the only field of a compaction response. Reading it that
    /// way copies the response, so those that can be large are named.</summary>
    public static ResponseHeader? HeaderOf(IMessage response) => response switch
    {
        RangeResponse range => range.Header,
        DeleteRangeResponse delete => delete.Header,
        TxnResponse txn => txn.Header,
        WatchResponse watch => watch.Header,
        LeaseTimeToLiveResponse lease => lease.Header,
        LeaseLeasesResponse list => list.Header,
        _ => CompactionResponse.Parser.ParseFrom(response.ToByteArray()).Header,
    };

    public static string TypeOf(Event change) => change.Type == Event.Types.EventType.Put ? "PUT" : "DELETE";

    public static IMessage Unwrap(ResponseOp operation) =>
        operation.ResponseRange ?? operation.ResponsePut ?? (IMessage)operation.ResponseDeleteRange;

    /// <summary>Formats a value as Go prints it: <c>true</c>, <c>NOSPACE</c>, <c>[a b]</c>.</summary>
    public static string Show(object value) => value switch
    {
        string text => text,
        bool truth => truth ? "true" : "false",
        Enum => $"{value}".ToUpperInvariant(),
        IEnumerable<string> items => $"[{string.Join(' ', items)}]",
        _ => $"{value}",
    };
}
