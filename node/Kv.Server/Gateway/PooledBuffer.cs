using System.Buffers;
using Kv.Grpc;

namespace Kv.Server.Gateway;

/// <summary>A contiguous buffer from a pool, so that an idle stream keeps no memory and a busy one makes no
/// garbage.</summary>
internal sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    private const int FirstBytes = 4096;

    private byte[] _bytes = BoundedArrayPool.Rent(FirstBytes);
    private int _length;

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _length);

    public void Advance(int count) => _length += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = _length + Math.Max(sizeHint, 1);
        if (needed > _bytes.Length)
        {
            byte[] larger = BoundedArrayPool.Rent(Math.Max(needed, _length + (_length / 2)));
            Written.CopyTo(larger);
            BoundedArrayPool.Return(_bytes);
            _bytes = larger;
        }

        return _bytes.AsMemory(_length);
    }

    public void Dispose()
    {
        BoundedArrayPool.Return(_bytes);
        (_bytes, _length) = ([], 0);
    }
}
