using System.Buffers;
using Kv.Peers;
using Kv.Raft;

namespace Kv.Node.Tests.Peers;

/// <summary>Generates snapshots of any size on the fly. Byte n has the value n modulo 251.</summary>
internal sealed class TestSnapshots
{
    private const int Cycle = 251;

    private int _open;

    public long Bytes { get; set; } = 1_000_000;

    /// <summary>Called before each read.</summary>
    public Action OnRead { get; set; } = () => { };

    /// <summary>The number of snapshots that are not yet disposed.</summary>
    public int OpenCount => Volatile.Read(ref _open);

    public IOutgoingSnapshot Open(Message message)
    {
        Interlocked.Increment(ref _open);
        return new Snapshot(this, message);
    }

    /// <summary>Whether the bytes match the generated content at this offset.</summary>
    public static bool IsRight(long offset, ReadOnlySpan<byte> bytes)
    {
        byte expected = (byte)(offset % Cycle);
        foreach (byte each in bytes)
        {
            if (each != expected)
                return false;
            expected = (byte)((expected + 1) % Cycle);
        }

        return true;
    }

    private sealed class Snapshot(TestSnapshots owner, Message message) : IOutgoingSnapshot
    {
        public Message Message => message;

        public long Bytes => owner.Bytes;

        public int Read(long offset, Span<byte> destination)
        {
            owner.OnRead();
            byte next = (byte)(offset % Cycle);
            foreach (ref byte each in destination)
            {
                each = next;
                next = (byte)((next + 1) % Cycle);
            }

            return destination.Length;
        }

        public void Dispose() => Interlocked.Decrement(ref owner._open);
    }
}

/// <summary>Verifies and counts incoming snapshot data without storing it.</summary>
internal sealed class CountingSink : ISnapshotSink
{
    private long _kept;
    private int _discarded;

    /// <summary>If set, the first write throws this exception.</summary>
    public IOException? Fault { get; set; }

    /// <summary>The length of the last completed snapshot; negative if its content was wrong.</summary>
    public long KeptBytes => Volatile.Read(ref _kept);

    public ulong Index { get; private set; }

    public int Discarded => Volatile.Read(ref _discarded);

    public IIncomingSnapshot Begin(ulong index)
    {
        Index = index;
        return new Incoming(this);
    }

    private sealed class Incoming(CountingSink owner) : IIncomingSnapshot
    {
        private long _length;
        private bool _isWrong;
        private bool _isKept;

        public ValueTask WriteAsync(ReadOnlySequence<byte> pieces)
        {
            if (owner.Fault is not null)
                throw owner.Fault;
            foreach (ReadOnlyMemory<byte> piece in pieces)
            {
                _isWrong |= !TestSnapshots.IsRight(_length, piece.Span);
                _length += piece.Length;
            }

            return ValueTask.CompletedTask;
        }

        public Task KeepAsync(Action<string> admit)
        {
            admit("");
            _isKept = true;
            Volatile.Write(ref owner._kept, _isWrong ? -_length : _length);
            return Task.CompletedTask;
        }

        public ValueTask DisposeAsync()
        {
            if (!_isKept)
                Interlocked.Increment(ref owner._discarded);
            return ValueTask.CompletedTask;
        }
    }
}
