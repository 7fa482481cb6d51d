using System.Buffers.Binary;

namespace Kv.Files.Log;

/// <summary>The result of reading at an offset in a segment.</summary>
internal enum SegmentItem
{
    Record,

    /// <summary>The file ends here, between two records.</summary>
    EndOfFile,

    /// <summary>A zero length field. It ends the segment if only zeros follow.</summary>
    Zero,

    /// <summary>A record that extends beyond the end of the file.</summary>
    CutShort,

    /// <summary>Bytes that are not a valid frame.</summary>
    Malformed,
}

/// <summary>Reads the frames of one segment in order, without verifying checksums. A frame is valid until the next
/// read.</summary>
/// <param name="start">The offset of a frame.</param>
/// <param name="buffer">A buffer to use as long as frames fit.</param>
/// <param name="uncachedEnd">If set, the file is read past the page cache, and only up to this offset.</param>
internal sealed class SegmentReader(IFile file, long start = 0, byte[]? buffer = null, long? uncachedEnd = null)
{
    private const int BufferBytes = 256 * 1024;

    private readonly long _length = Math.Min(file.Length, uncachedEnd ?? long.MaxValue);
    private byte[] _buffer = buffer ?? new byte[Math.Min(BufferBytes, file.Length)];
    private long _bufferOffset;
    private int _bufferCount;

    public string Path => file.Path;

    /// <summary>The offset at which the last read started.</summary>
    public long Offset { get; private set; }

    /// <summary>The end offset of the last frame read.</summary>
    public long End { get; private set; } = start;

    public SegmentItem Read(out Frame frame)
    {
        frame = default;
        Offset = End;
        long rest = _length - Offset;
        if (rest == 0)
            return SegmentItem.EndOfFile;
        ReadOnlySpan<byte> header = rest < Frame.HeaderBytes ? [] : Bytes(Offset, Frame.HeaderBytes);
        if (header.IsEmpty)
            return SegmentItem.CutShort;
        if (BinaryPrimitives.ReadUInt64LittleEndian(header) == 0)
            return SegmentItem.Zero;
        if (!Frame.TryDecodeLength(header, out long length))
            return SegmentItem.Malformed;
        if (Frame.SpanOf(length) > rest || Frame.SpanOf(length) > Array.MaxLength)
            return SegmentItem.CutShort;

        int span = (int)Frame.SpanOf(length);
        ReadOnlySpan<byte> whole = Bytes(Offset, span);
        if (whole.IsEmpty)
            return SegmentItem.CutShort;
        if (!Frame.TryParse(whole.Slice(Frame.HeaderBytes, (int)length), out frame))
            return SegmentItem.Malformed;
        End = Offset + span;
        return SegmentItem.Record;
    }

    // Empty if the file was shortened meanwhile, which only a reader beside the writer can see.
    private ReadOnlySpan<byte> Bytes(long offset, int count)
    {
        if (offset < _bufferOffset || offset + count > _bufferOffset + _bufferCount)
        {
            if (count > _buffer.Length)
                _buffer = new byte[Math.Max(count, Math.Min(2L * _buffer.Length, Array.MaxLength))];
            _bufferOffset = offset;
            _bufferCount = uncachedEnd is null
                ? file.Read(offset, _buffer)
                : file.ReadUncached(offset, _buffer.AsSpan(0, (int)Math.Min(_buffer.Length, _length - offset)));
            if (_bufferCount < count)
                return [];
        }

        return _buffer.AsSpan((int)(offset - _bufferOffset), count);
    }
}
