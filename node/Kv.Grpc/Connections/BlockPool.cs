using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>The memory of all pipes. Kestrel's pool keeps the peak of a burst for minutes, which can fill a small heap
/// with memory that no limit counts. This pool keeps a fixed number of blocks.</summary>
internal sealed class BlockPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int IdleBytesMax = 8 << 20;

    // ConcurrentBag returns the most recently used block, which is still in the CPU cache.
    private readonly ConcurrentBag<Block> _idle = [];
    private readonly int _blockBytes;
    private int _idleCount;

    private BlockPool(int blockBytes) => _blockBytes = blockBytes;

    public static BlockPool Instance { get; } = new(4096);

    /// <summary>Larger blocks, for the pipes of sockets: receiving a block takes two system calls, whatever its size.
    /// An idle connection holds no block.</summary>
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

    // Does nothing: each server disposes this shared pool when it stops, while the other servers still use it.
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
