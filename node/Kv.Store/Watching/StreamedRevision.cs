using System.Buffers;

namespace Kv.Store.Watching;

/// <summary>One watcher's events of a revision that is too large to buffer. They must still arrive in one response,
/// unless the watcher accepts fragments. The stream's consumer therefore reads them from history twice: once to measure
/// the response, and then piece by piece as the client takes it.
/// <para>Nothing is pinned in between, so a slow client delays no compaction. If a compaction removes some of the
/// events, the stream fails, and the client watches again from its last complete revision.</para></summary>
internal sealed class StreamedRevision(IHistory history, WatchCreate request, long revision) : IRevisionSink
{
    private const int PieceBytes = 64 * 1024;

    // Both are sub revisions: the next change to write, and the first change of the next fragment.
    private long _next;
    private long _end;
    private long _bytesMax;
    private long _pieceEnd;
    private long _written;
    private IBufferWriter<byte>? _writer;

    /// <summary>The size of the events in the measured response.</summary>
    public long Bytes { get; private set; }

    public int EventCount { get; private set; }

    /// <summary>Whether another response with events of this revision follows.</summary>
    public bool IsFragment { get; private set; }

    /// <summary>The most memory that writing one piece needs. A piece ends with a whole event, which is in memory three
    /// times while it is written.</summary>
    public long PieceBytesMax { get; private set; }

    public bool HasMore => _written < Bytes;

    /// <summary>Measures the next response. It stays below <paramref name="bytesMax"/>, but has at least one event.
    /// </summary>
    public KvError Measure(long bytesMax)
    {
        (_next, _end, _bytesMax, _written) = (_end, long.MaxValue, bytesMax, 0);
        (Bytes, EventCount, IsFragment) = (0, 0, false);
        history.ReadRevision(new Revision(revision, _next), this);
        if (history.CompactRevision > revision || EventCount == 0)
            return KvError.WatchInterrupted;
        return Bytes > AnswerSize.BytesMax ? KvError.AnswerTooLarge : KvError.None;
    }

    /// <summary>Writes the next piece of the measured response.</summary>
    public KvError Write(IBufferWriter<byte> writer)
    {
        (_writer, _pieceEnd) = (writer, Math.Min(_written + PieceBytes, Bytes));
        history.ReadRevision(new Revision(revision, _next), this);
        _writer = null;

        // A compaction only removes events or their previous values, so the response would end early.
        return _written < _pieceEnd ? KvError.WatchInterrupted : KvError.None;
    }

    bool IRevisionSink.Wants(ReadOnlySpan<byte> key, bool isDelete) =>
        (request.Filters & (isDelete ? WatchFilters.NoDelete : WatchFilters.NoPut)) == 0 && request.Range.Contains(key);

    bool IRevisionSink.TryAdd(in Change change)
    {
        if (change.Revision.Sub >= _end)
            return false;
        byte[] encoded = request.WithPrevious
            ? EventCodec.EncodeWithPrevious(change, history)
            : EventCodec.Encode(change, []);
        if (_writer is null)
            return TryCount(change.Revision.Sub, encoded.Length);

        _writer.Write(encoded);
        _written += encoded.Length;
        _next = change.Revision.Sub + 1;
        return _written < _pieceEnd;
    }

    private bool TryCount(long sub, int bytes)
    {
        if (EventCount > 0 && Bytes + bytes >= _bytesMax)
        {
            (_end, IsFragment) = (sub, true);
            return false;
        }

        PieceBytesMax = Math.Max(PieceBytesMax, PieceBytes + (3L * bytes));
        Bytes += bytes;
        EventCount++;
        return true;
    }
}
