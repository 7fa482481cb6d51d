using System.Buffers;

namespace Kv.Server.Gateway;

/// <summary>A contiguous buffer from the shared pool, so that an idle stream keeps no memory and a busy one makes no
/// garbage. Large arrays are not pooled, because the pool would keep dozens of each size.</summary>
internal sealed class PooledBuffer : IBufferWriter<byte>, IDisposable
{
    private const int FirstBytes = 4096;
    private const int PooledBytesMax = 256 * 1024;

    private byte[] _bytes = ArrayPool<byte>.Shared.Rent(FirstBytes);
    private int _length;

    public ReadOnlyMemory<byte> Written => _bytes.AsMemory(0, _length);

    public void Advance(int count) => _length += count;

    public Span<byte> GetSpan(int sizeHint = 0) => GetMemory(sizeHint).Span;

    public Memory<byte> GetMemory(int sizeHint = 0)
    {
        int needed = _length + Math.Max(sizeHint, 1);
        if (needed > _bytes.Length)
        {
            byte[] larger = needed <= PooledBytesMax
                ? ArrayPool<byte>.Shared.Rent(needed) // rounds up to a power of two
                : GC.AllocateUninitializedArray<byte>(Math.Max(needed, _length + (_length / 2)));
            Written.CopyTo(larger);
            Return();
            _bytes = larger;
        }

        return _bytes.AsMemory(_length);
    }

    public void Dispose()
    {
        Return();
        (_bytes, _length) = ([], 0);
    }

    private void Return()
    {
        if (_bytes.Length <= PooledBytesMax)
            ArrayPool<byte>.Shared.Return(_bytes);
    }
}
