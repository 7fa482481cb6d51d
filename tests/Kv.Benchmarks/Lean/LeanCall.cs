using System.Buffers;
using System.Buffers.Binary;

namespace Kv.Benchmarks.Lean;

/// <summary>Reads a message where it has arrived. The bytes are valid only during the call.</summary>
public delegate void MessageHandler(ReadOnlySpan<byte> message);

/// <summary>One call of a <see cref="LeanConnection"/>.</summary>
/// <param name="onEnd">Gets what went wrong, or null if the server has ended the call.</param>
public sealed class LeanCall(MessageHandler onMessage, Action<string?> onEnd)
{
    internal const int PrefixBytes = 5;

    private ArrayBufferWriter<byte>? _begun;

    internal int Id { get; set; }

    /// <summary>Received bytes for which the server has got no credit yet.</summary>
    internal int Owed { get; set; }

    internal void End(string? fault) => onEnd(fault);

    internal void Receive(ReadOnlySpan<byte> data)
    {
        // Only a message that spans frames is copied.
        while (_begun is { WrittenCount: > 0 } && !data.IsEmpty)
        {
            int taken = Math.Min(data.Length, BytesOf(_begun.WrittenSpan) - _begun.WrittenCount);
            _begun.Write(data[..taken]);
            data = data[taken..];
            if (_begun.WrittenCount < BytesOf(_begun.WrittenSpan))
                continue;
            onMessage(_begun.WrittenSpan[PrefixBytes..]);
            _begun.ResetWrittenCount();
        }

        for (; BytesOf(data) <= data.Length; data = data[BytesOf(data)..])
            onMessage(data[PrefixBytes..BytesOf(data)]);
        if (!data.IsEmpty)
            (_begun ??= new ArrayBufferWriter<byte>()).Write(data);
    }

    // The length of the first message with its prefix, as far as that is known.
    private static int BytesOf(ReadOnlySpan<byte> start) =>
        PrefixBytes + (start.Length < PrefixBytes ? 0 : BinaryPrimitives.ReadInt32BigEndian(start[1..]));
}
