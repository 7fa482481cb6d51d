using Kv.Wire;

namespace Kv.Store;

/// <summary>An encoded <c>RequestOp</c>, read in place.</summary>
public readonly ref struct RequestOpView
{
    public RequestOpKind Kind { get; init; }

    /// <summary>The operation's encoded request.</summary>
    public ReadOnlySpan<byte> Request { get; init; }

    /// <summary>Whether the message has several requests, which no protobuf library writes. The last one counts.
    /// </summary>
    public bool IsAmbiguous { get; init; }

    public static bool TryRead(ReadOnlySpan<byte> message, out RequestOpView operation)
    {
        var kind = RequestOpKind.None;
        ReadOnlySpan<byte> request = default;
        bool isAmbiguous = false;
        var reader = new ProtoReader(message);
        while (reader.MoveNext())
        {
            if (reader.Field > (int)RequestOpKind.Txn)
                continue;

            isAmbiguous |= kind != RequestOpKind.None;
            kind = (RequestOpKind)reader.Field;
            request = reader.Span();
        }

        operation = new RequestOpView { Kind = kind, Request = request, IsAmbiguous = isAmbiguous };
        return !reader.IsMalformed;
    }
}
