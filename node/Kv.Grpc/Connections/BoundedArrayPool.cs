using System.Buffers;

namespace Kv.Grpc;

/// <summary>Rents byte arrays of any size, and keeps at most 15 MiB of large ones. The shared pool alone would keep
/// dozens of each size. Without a pool, one long response would leave hundreds of megabytes of garbage.</summary>
public static class BoundedArrayPool
{
    private const int SharedBytesMax = 256 * 1024;

    private static readonly ArrayPool<byte> Large = ArrayPool<byte>.Create(4 << 20, maxArraysPerBucket: 2);

    public static byte[] Rent(int length) => PoolFor(length).Rent(length);

    public static void Return(byte[] array) => PoolFor(array.Length).Return(array);

    private static ArrayPool<byte> PoolFor(int length) => length <= SharedBytesMax ? ArrayPool<byte>.Shared : Large;
}
