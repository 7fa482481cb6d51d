using System.Runtime.CompilerServices;

namespace Kv.Store;

/// <summary>Returns a range at one revision in several messages. Nothing is pinned between messages, so the stream may
/// fail with <see cref="KvError.Compacted"/>. The number of keys per message starts small and adapts to their size.
///
/// The last message's header has the revision at which the stream started, so a client that watches from there misses
/// no writes. Not thread-safe.</summary>
public sealed class RangeStream
{
    private const int FirstKeys = 10;
    private const int KeysMax = 1 << 20;

    private readonly KeySpace _space;
    private readonly byte[] _request;
    private readonly int _messageBytes;
    private byte[] _next;
    private ArraySegment<KeyState> _sorted; // the keys left to send, if they are not sent in key order
    private long _revision;
    private long _headerRevision;
    private long _left = -1;
    private long _count;
    private bool _hasMore;
    private int _keys = FirstKeys;

    internal RangeStream(KeySpace space, ReadOnlySpan<byte> request, int messageBytes)
    {
        _space = space;
        _request = request.ToArray();
        _messageBytes = messageBytes;
        RangeRequestView.TryRead(_request, out RangeRequestView range);
        _next = range.Key.ToArray();
        _revision = range.Revision;
    }

    /// <summary>Whether the last message has been returned.</summary>
    public bool IsDone { get; private set; }

    /// <summary>Memory that a sorted stream keeps from its first message on.</summary>
    public long HeldBytes => (_sorted.Array?.LongLength ?? 0) * Unsafe.SizeOf<KeyState>();

    /// <summary>The memory that the references of the next message take.</summary>
    public long NextBytes => RangeReply.BytesFor(_keys);

    /// <summary>Returns the next <c>RangeStreamResponse</c>, which the caller must dispose. A reply with an error ends
    /// the stream.</summary>
    public RangeReply Next(in ReplyHeader header)
    {
        Invariant.Require(!IsDone);
        var reply = RangeReply.Rent();
        ReadPoint point = _space.BeginRead();
        reply.Own(point.View);
        if (_headerRevision == 0)
            _headerRevision = point.Current;
        reply.Revision = _headerRevision;
        try
        {
            Read(point, reply);
        }
        catch
        {
            reply.Dispose();
            throw;
        }
        finally
        {
            point.LeaveIndex();
        }

        if (reply.Error != KvError.None)
        {
            IsDone = true;
            return reply;
        }

        _left -= reply.KeyCount;
        IsDone = _left == 0;
        reply.Count = _count;
        reply.More = _hasMore;
        reply.SealForStream(header, IsDone);
        Prepare(reply);
        return reply;
    }

    private void Read(in ReadPoint point, RangeReply reply)
    {
        RangeRequestView.TryRead(_request, out RangeRequestView range);
        if (_revision <= 0)
            _revision = point.Current;
        reply.Error = point.CheckReadable(_revision);
        if (reply.Error != KvError.None)
            return;

        if (_left < 0)
            Count(range, point);
        if (_left == 0)
            return;
        if (range.IsSorted)
        {
            ReadSorted(range, point, reply);
            return;
        }

        var chunk = new RangeRequestView
        {
            Key = _next,
            RangeEnd = range.RangeEnd,
            Limit = Math.Min(_left, _keys),
            KeysOnly = range.KeysOnly,
        };
        RangeReader.ReadSome(_space, point, _revision, chunk, reply);
        Invariant.Require(reply.KeyCount > 0);
    }

    // The whole range is sorted once. etcd 3.7.1 sorts each message by itself, and so repeats and skips keys.
    private void ReadSorted(in RangeRequestView range, in ReadPoint point, RangeReply reply)
    {
        if (range.Range.IsSingle)
        {
            RangeReader.ReadSome(_space, point, _revision, range, reply);
            return;
        }

        if (_sorted.Array is null)
            _sorted = RangeReader.ReadOrder(_space, point, _revision, range);
        int count = (int)Math.Min(_left, _keys);
        RangeReader.ReadKeys(point, _sorted[..count], range, reply);
        _sorted = _sorted[count..];
    }

    // The revision is fixed, so the range needs to be counted only once.
    private void Count(in RangeRequestView range, in ReadPoint point)
    {
        using var counted = RangeReply.Rent();
        var all = new RangeRequestView { Key = range.Key, RangeEnd = range.RangeEnd, CountOnly = true };
        RangeReader.Read(_space, point, _revision, all, counted);
        _count = counted.Count;
        long requested = range.Limit > 0 ? Math.Min(range.Limit, _count) : _count;
        _hasMore = requested < _count && !range.CountOnly;
        _left = range.CountOnly ? 0 : requested;
    }

    private void Prepare(RangeReply reply)
    {
        if (IsDone)
            return;
        KeyValueView.TryRead(reply.KeyValue(reply.KeyCount - 1), out KeyValueView last);
        _next = [.. last.Key, 0];
        if (reply.EncodedBytes < _messageBytes / 2)
            _keys = Math.Min(_keys * 2, KeysMax);
        else if (reply.EncodedBytes > 2L * _messageBytes)
            _keys = Math.Max(_keys / 2, 1);
    }
}
