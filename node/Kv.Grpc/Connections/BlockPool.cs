using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>The memory of all pipes. Kestrel's pool keeps the peak of a burst for minutes, which can fill a small heap
/// with memory that no limit counts. This pool keeps a fixed number of blocks.</summary>
internal sealed class BlockPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int IdleBytesMax = 8 << 20;

    // A bag returns the block that was used last, which is still in the processor's cache.
    private readonly ConcurrentBag<Block> _idle = [];
    private readonly int _blockBytes;
    private int _idleCount;

    private BlockPool(int blockBytes) => _blockBytes = blockBytes;

    public static BlockPool Instance { get; } = new(4096);

    /// <summary>For the pipes of sockets. Each block that is received takes two system calls, and an idle connection
    /// holds none.</summary>
    public static BlockPool Sockets { get; } = new(16 * 1024);

    public override int MaxBufferSize => int.MaxValue;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        if (minBufferSize > _blockBytes)
            return new RentedArray(BoundedArrayPool.Rent(minBufferSize));
        if (!_idle.TryTake(out Block? block))
            return new Block(GC.AllocateUninitializedArray<byte>(_blockBytes), this);
        Interlocked.Decrement(ref _idleCount);
        return block;
    }

    MemoryPool<byte> IMemoryPoolFactory<byte>.Create(MemoryPoolOptions? options) => this;

    // Each server disposes the pool when it stops, but the others still use it.
    protected override void Dispose(bool disposing)
    {
    }

    private void Return(Block block)
    {
        if (Volatile.Read(ref _idleCount) >= IdleBytesMax / _blockBytes)
            return;
        Interlocked.Increment(ref _idleCount);
        _idle.Add(block);
    }

    private sealed class Block(byte[] bytes, BlockPool pool) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory => bytes;

        public void Dispose() => pool.Return(this);
    }

    private sealed class RentedArray(byte[] bytes) : IMemoryOwner<byte>
    {
        private byte[]? _bytes = bytes;

        public Memory<byte> Memory => _bytes;

        public void Dispose()
        {
            if (Interlocked.Exchange(ref _bytes, null) is { } rented)
                BoundedArrayPool.Return(rented);
        }
    }
}
