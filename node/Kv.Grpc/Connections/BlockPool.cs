using System.Buffers;
using System.Collections.Concurrent;
using Microsoft.AspNetCore.Connections;

namespace Kv.Grpc;

/// <summary>The memory of all pipes. Kestrel's pool keeps the peak of a burst for minutes, which can fill a small heap
/// with memory that no limit counts. This pool keeps a fixed number of blocks.</summary>
internal sealed class BlockPool : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    private const int BlockBytes = 4096;
    private const int IdleMax = 2048;

    private readonly ConcurrentQueue<Block> _idle = new();
    private int _idleCount;

    private BlockPool()
    {
    }

    public static BlockPool Instance { get; } = new();

    public override int MaxBufferSize => int.MaxValue;

    public override IMemoryOwner<byte> Rent(int minBufferSize = -1)
    {
        if (minBufferSize > BlockBytes)
            return new RentedArray(BoundedArrayPool.Rent(minBufferSize));
        if (!_idle.TryDequeue(out Block? block))
            return new Block(GC.AllocateUninitializedArray<byte>(BlockBytes), this);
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
        if (Volatile.Read(ref _idleCount) >= IdleMax)
            return;
        Interlocked.Increment(ref _idleCount);
        _idle.Enqueue(block);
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
