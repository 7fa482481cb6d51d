using Kv.Wire;

namespace Kv.Store;

/// <summary>The fields of <c>ResponseHeader</c> other than the revision. The default value is used inside transaction
/// responses, whose headers have only the revision.</summary>
public readonly record struct ReplyHeader(ulong ClusterId, ulong MemberId, ulong RaftTerm)
{
    internal const int BytesMax = 2 + (4 * 11);

    private const int HeaderField = 1;

    /// <summary>The size of a response's header field, including its tag and length.</summary>
    internal int SizeOf(long revision) => ProtoWriter.SizeOfMessage(ContentSize(revision));

    internal void Write(ref ProtoWriter writer, long revision)
    {
        writer.Begin(HeaderField, ContentSize(revision));
        writer.Number(1, unchecked((long)ClusterId));
        writer.Number(2, unchecked((long)MemberId));
        writer.Number(3, revision);
        writer.Number(4, unchecked((long)RaftTerm));
    }

    private int ContentSize(long revision) =>
        ProtoWriter.SizeOfNumber(unchecked((long)ClusterId)) +
        ProtoWriter.SizeOfNumber(unchecked((long)MemberId)) +
        ProtoWriter.SizeOfNumber(revision) +
        ProtoWriter.SizeOfNumber(unchecked((long)RaftTerm));
}
