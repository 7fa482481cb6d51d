using System.Numerics;

namespace Kv.Server.Metrics;

/// <summary>Striped counters, for values that many threads update and few read. Each processor updates a copy on
/// separate cache lines, and a reader sums the copies. An update is one uncontended interlocked instruction, about 5
/// ns.</summary>
internal sealed class StripedCounters
{
    private const int CopiesMax = 8;
    private const int LongsPerCacheLine = 8;

    private static readonly int Copies =
        (int)Math.Min(BitOperations.RoundUpToPowerOf2((uint)Environment.ProcessorCount), CopiesMax);

    private readonly long[] _cells;
    private readonly int _copyLength;

    public StripedCounters(int length)
    {
        // One cache line of padding prevents false sharing regardless of the array's alignment.
        _copyLength = (((length - 1) / LongsPerCacheLine) + 2) * LongsPerCacheLine;
        _cells = new long[Copies * _copyLength];
    }

    /// <summary>The current processor's copy.</summary>
    public Span<long> CurrentStripe() =>
        _cells.AsSpan((Thread.GetCurrentProcessorId() & (Copies - 1)) * _copyLength, _copyLength);

    public long Sum(int cell)
    {
        long sum = 0;
        for (int index = cell; index < _cells.Length; index += _copyLength)
            sum += Volatile.Read(ref _cells[index]);
        return sum;
    }

    /// <summary>The sum of cells that hold doubles.</summary>
    public double SumOfDoubles(int cell)
    {
        double sum = 0;
        for (int index = cell; index < _cells.Length; index += _copyLength)
            sum += BitConverter.Int64BitsToDouble(Volatile.Read(ref _cells[index]));
        return sum;
    }
}
