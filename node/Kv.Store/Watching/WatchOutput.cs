using System.Buffers;
using System.Text;
using Kv.Wire;

namespace Kv.Store.Watching;

/// <summary>An encoded WatchResponse, valid until the next one is read. The leading fields are encoded for each
/// response; the event bytes are shared with other watchers.
/// <code>
/// | header | watch_id | created | canceled | compact_revision | cancel_reason | fragment |  events ...
/// </code>
/// Fields with default values are omitted.</summary>
public sealed class WatchOutput
{
    private const int WatchIdField = 2;
    private const int CreatedField = 3;
    private const int CanceledField = 4;
    private const int CompactRevisionField = 5;
    private const int CancelReasonField = 6;
    private const int FragmentField = 7;

    // The maximum size of the leading fields except cancel_reason: a header of four numbers, two more numbers and three
    // flags, with tags.
    private const int HeadBytesMax = 2 + (4 * (1 + Varint.BytesMax)) + (2 * (1 + Varint.BytesMax)) + 6;

    // Small enough for a pipe's pooled buffers, and large enough for many events.
    private const int PieceBytesMax = 16 * 1024;

    // A larger response is written in parts, so that the streams share its events instead of each having a copy.
    private const int WholeBytesMax = 256 * 1024;
    private const int PartBytes = 128 * 1024;

    private readonly WatchIdentity _identity;
    private byte[] _head = new byte[HeadBytesMax];
    private int _headBytes;
    private EventList? _events;
    private Range _range;
    private StreamedRevision? _streamed;

    // For a response that is written in parts: the bytes left, the next event, and how much of that has been written.
    private int _left;
    private int _next;
    private int _offset;

    internal WatchOutput(WatchIdentity identity) => _identity = identity;

    /// <summary>The length of the whole message.</summary>
    public int EncodedBytes { get; private set; }

    /// <summary>How many events the response has.</summary>
    public int EventCount { get; private set; }

    /// <summary>Whether the response is a progress notification.</summary>
    public bool IsProgress { get; private set; }

    /// <summary>If set, the response cannot be sent or completed, and the stream must end with this error.</summary>
    public KvError Error { get; private set; }

    /// <summary>Whether the response is too large to buffer, and <see cref="WriteMore"/> has more of it.</summary>
    public bool HasMore => _left > 0 || (_streamed is { HasMore: true } && Error == KvError.None);

    /// <summary>Appends the next piece of a large response, or sets <see cref="Error"/>.</summary>
    public void WriteMore(IBufferWriter<byte> writer)
    {
        if (_streamed is not null)
        {
            Error = _streamed.Write(writer);
            return;
        }

        int length = Math.Min(_left, PartBytes);
        for (Span<byte> part = writer.GetSpan(length)[..length]; !part.IsEmpty;)
        {
            ReadOnlySpan<byte> rest = _events!.Events[_next].Bytes.AsSpan(_offset);
            int copied = Math.Min(rest.Length, part.Length);
            rest[..copied].CopyTo(part);
            part = part[copied..];
            (_next, _offset) = copied == rest.Length ? (_next + 1, 0) : (_next, _offset + copied);
        }

        writer.Advance(length);
        _left -= length;
    }

    /// <summary>Appends the response to <paramref name="writer"/>, or only its start if <see cref="HasMore"/>.
    /// </summary>
    public void WriteTo(IBufferWriter<byte> writer)
    {
        writer.Write(_head.AsSpan(0, _headBytes));
        if (_events is null)
            return;
        if (EncodedBytes > WholeBytesMax)
        {
            (_left, _next, _offset) = (EncodedBytes - _headBytes, _range.Start.Value, 0);
            return;
        }

        Span<byte> piece = [];
        int used = 0;
        int left = EncodedBytes - _headBytes;
        foreach (PendingEvent pending in _events.Events[_range])
        {
            ReadOnlySpan<byte> bytes = pending.Bytes;
            if (bytes.Length > piece.Length - used)
            {
                writer.Advance(used);
                left -= used;
                used = 0;
                piece = bytes.Length > PieceBytesMax ? [] : writer.GetSpan(Math.Min(left, PieceBytesMax));
            }

            if (bytes.Length > PieceBytesMax)
            {
                writer.Write(bytes);
                left -= bytes.Length;
            }
            else
            {
                bytes.CopyTo(piece[used..]);
                used += bytes.Length;
            }
        }

        writer.Advance(used);
    }

    internal void SetNotice(WatchNotice notice)
    {
        byte[] reason = Encoding.UTF8.GetBytes(notice.CancelReason);
        if (_head.Length < HeadBytesMax + ProtoWriter.SizeOfBytes(reason.Length))
            _head = new byte[HeadBytesMax + ProtoWriter.SizeOfBytes(reason.Length)];

        ProtoWriter writer = Begin(notice.WatchId, notice.Revision);
        writer.Number(CreatedField, notice.IsCreated ? 1 : 0);
        writer.Number(CanceledField, notice.IsCanceled ? 1 : 0);
        writer.Number(CompactRevisionField, notice.CompactRevision);
        writer.Bytes(CancelReasonField, reason);
        IsProgress = !notice.IsCreated && !notice.IsCanceled;
        _headBytes = writer.Written;
        _events = null;
        _streamed = null;
        EventCount = 0;
        EncodedBytes = _headBytes;
    }

    /// <summary>The size of a response without its events.</summary>
    internal int MeasureHead(long watchId, long revision, bool isFragment) => WriteHead(watchId, revision, isFragment);

    internal void SetEvents(long watchId, long revision, bool isFragment, EventList events, Range range)
    {
        IsProgress = false;
        _headBytes = WriteHead(watchId, revision, isFragment);
        _events = events;
        _streamed = null;
        _range = range;

        int bytes = _headBytes;
        foreach (PendingEvent pending in events.Events[range])
            bytes += pending.Bytes.Length;
        EncodedBytes = bytes;
        EventCount = events.Events[range].Length;
    }

    internal void SetStreamed(long watchId, long revision, StreamedRevision streamed, long bytesMax)
    {
        Error = streamed.Measure(bytesMax);
        IsProgress = false;
        _headBytes = WriteHead(watchId, revision, streamed.IsFragment);
        _events = null;
        _streamed = streamed;
        EventCount = streamed.EventCount;
        EncodedBytes = Error == KvError.None ? _headBytes + (int)streamed.Bytes : 0;
    }

    private int WriteHead(long watchId, long revision, bool isFragment)
    {
        ProtoWriter writer = Begin(watchId, revision);
        writer.Number(FragmentField, isFragment ? 1 : 0);
        return writer.Written;
    }

    private ProtoWriter Begin(long watchId, long revision)
    {
        var writer = new ProtoWriter(_head);
        new ReplyHeader(_identity.ClusterId, _identity.MemberId, _identity.RaftTerm()).Write(ref writer, revision);
        writer.Number(WatchIdField, watchId);
        return writer;
    }
}
