namespace Kv.Replication;

/// <summary>Generates request IDs that are unique for this member, even across restarts. The layout is etcd's:
/// <code>
/// 63        48 47                            8 7       0
/// | member id |  milliseconds at start (40 b)  | counter |
/// </code>
/// The counter overflows into the milliseconds field, which assumes that the clock has passed that value by
/// the next start. Thread-safe.</summary>
public sealed class RequestIds
{
    private const int MemberShift = 48;
    private const int CounterBits = 8;
    private const ulong MillisecondsMask = (1UL << 40) - 1;

    private readonly ulong _prefix;
    private ulong _suffix;

    public RequestIds(ulong memberId, DateTimeOffset start)
    {
        unchecked
        {
            _prefix = memberId << MemberShift;
            _suffix = ((ulong)start.ToUnixTimeMilliseconds() & MillisecondsMask) << CounterBits;
        }
    }

    public ulong Next()
    {
        unchecked
        {
            return _prefix | (Interlocked.Increment(ref _suffix) & ((1UL << MemberShift) - 1));
        }
    }
}
