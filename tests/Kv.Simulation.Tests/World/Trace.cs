using System.Globalization;

namespace Kv.Simulation.Tests.World;

/// <summary>The event trace of a run. It keeps the last lines for debugging, and a hash of all events for checking
/// determinism.</summary>
internal sealed class Trace
{
    private const int LinesKept = 4096;
    private const ulong HashOffset = 14695981039346656037;
    private const ulong HashPrime = 1099511628211;

    private readonly Line[] _lines = new Line[LinesKept];
    private long _count;

    public ulong Hash { get; private set; } = HashOffset;

    public long Count => _count;

    /// <summary>Records an event. Only the numbers are hashed. The extra object is for display and is formatted lazily.
    /// </summary>
    public void Note(TimeSpan at, ulong where, TraceKind kind, long first = 0, long second = 0, object? more = null)
    {
        _lines[_count++ % LinesKept] = new Line(at, where, kind, first, second, more);
        ulong hash = Hash;
        hash = Mix(hash, (ulong)at.Ticks);
        hash = Mix(hash, (where << 8) | (ulong)kind);
        hash = Mix(hash, unchecked((ulong)first));
        Hash = Mix(hash, unchecked((ulong)second));
    }

    /// <summary>The last lines, oldest first.</summary>
    public IEnumerable<string> Last(int count)
    {
        long from = Math.Max(0, _count - Math.Min(count, LinesKept));
        for (long index = from; index < _count; index++)
            yield return _lines[index % LinesKept].ToString();
    }

    private static ulong Mix(ulong hash, ulong value)
    {
        unchecked
        {
            hash = (hash ^ value) * HashPrime;
            return hash ^ (hash >> 32);
        }
    }

    private readonly record struct Line(
        TimeSpan At, ulong Where, TraceKind Kind, long First, long Second, object? More)
    {
        public override string ToString() => string.Create(
            CultureInfo.InvariantCulture,
            $"{At.TotalSeconds,10:F6} {(Where == 0 ? "  " : "m" + Where)} {Kind,-12} {First,6} {Second,6} {More}");
    }
}

/// <summary>The kinds of trace event.</summary>
internal enum TraceKind : byte
{
    Fault,
    Started,
    Ended,
    Sent,
    Received,
    Lost,
    Synced,
    Applied,
    Leads,
    Called,
    Returned,
    GaveUp,
    Watched,
    Members,
    Check,
}
