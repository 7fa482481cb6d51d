using System.Buffers;
using System.Text;
using Kv.Memory;
using Kv.Wire;

namespace Kv.Store.Watching;

/// <summary>An encoded WatchResponse, valid until the next one is read. The leading fields are encoded for each
/// response; the event bytes are shared with other watchers.
/// <code>
/// | header | watch_id | created | canceled | compact_revision | cancel_reason | fragment |  events ...
/// </code>
/// Fields with default values are omitted.</summary>
public sealed class WatchOutput : IByteSource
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

    private readonly WatchIdentity _identity;
    private byte[] _head = new byte[HeadBytesMax];
    private int _headBytes;
    private EventList? _events;
    private StreamedRevision? _streamed;

    // The position of CopyTo: whether the head is done, the events that are left, and the offset in the current part.
    private bool _isHeadCopied;
    private int _next;
    private int _end;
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

    /// <summary>The bytes that <see cref="CopyTo"/> yields. <see cref="WriteMore"/> has the rest of the message.
    /// </summary>
    public int BufferedBytes => _streamed is null ? EncodedBytes : _headBytes;

    /// <summary>Whether the events are too many to buffer, and <see cref="WriteMore"/> has more of them.</summary>
    public bool HasMore => _streamed is { HasMore: true } && Error == KvError.None;

    /// <summary>The most memory that one call of <see cref="WriteMore"/> takes.</summary>
    public long PieceBytesMax => _streamed?.PieceBytesMax ?? 0;

    /// <summary>Appends the next piece of such a response, or sets <see cref="Error"/>.</summary>
    public void WriteMore(IBufferWriter<byte> writer) => Error = _streamed!.Write(writer);

    public int CopyTo(Span<byte> destination)
    {
        Span<byte> room = destination;
        _isHeadCopied = _isHeadCopied || ByteSources.TryCopy(_head.AsSpan(0, _headBytes), ref _offset, ref room);
        ReadOnlySpan<PendingEvent> events = _isHeadCopied && _events is not null ? _events.Events[.._end] : [];
        while (_next < events.Length && ByteSources.TryCopy(events[_next].Bytes, ref _offset, ref room))
            _next++;
        return destination.Length - room.Length;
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
        (_next, _end) = (range.Start.Value, range.End.Value);

        int bytes = _headBytes;
        foreach (PendingEvent pending in events.Events[range])
            bytes += pending.Bytes.Length;
        EncodedBytes = bytes;
        EventCount = events.Events[range].Length;
    }

    internal void SetStreamed(long watchId, long revision, StreamedRevision streamed, KvError error)
    {
        Error = error;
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
        (_isHeadCopied, _next, _end, _offset) = (false, 0, 0, 0);
        var writer = new ProtoWriter(_head);
        new ReplyHeader(_identity.ClusterId, _identity.MemberId, _identity.RaftTerm()).Write(ref writer, revision);
        writer.Number(WatchIdField, watchId);
        return writer;
    }
}
