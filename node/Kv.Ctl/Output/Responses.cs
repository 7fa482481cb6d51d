using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Ctl.Output;

/// <summary>Accessors that the output formats share.</summary>
internal static class Responses
{
    /// <summary>The header is field 1 of every response, and the only field of a compaction response.</summary>
    public static ResponseHeader? HeaderOf(IMessage response) =>
        CompactionResponse.Parser.ParseFrom(response.ToByteArray()).Header;

    public static IMessage Unwrap(ResponseOp operation) =>
        operation.ResponseRange ?? operation.ResponsePut ?? (IMessage)operation.ResponseDeleteRange;

    /// <summary>Formats a value as Go prints it: <c>true</c>, <c>NOSPACE</c>, <c>[a b]</c>.</summary>
    public static string Show(object value) => value switch
    {
        bool truth => truth ? "true" : "false",
        Enum => $"{value}".ToUpperInvariant(),
        IEnumerable<string> items => $"[{string.Join(' ', items)}]",
        _ => $"{value}",
    };
}
