namespace Kv.Store.Leases;

/// <summary>A lease's remaining TTL in seconds, as the leader of a term saw it.
/// <para>etcd continues from a positive checkpoint, but by default does not clear it when it renews the lease. The
/// lease could then expire early. So the value in the log and in the lease's row is negative, which etcd and earlier
/// releases treat as no checkpoint. It includes the term, and only the leader that directly follows that term uses it.
/// </para>
/// <code>
/// | 1 | term, 29 bits | seconds, 34 bits |
/// </code>
/// A value above the lease's TTL cannot end it early, so it is stored as it is, and every leader uses it. A promoted
/// standby's leases start with such a value, and wait for their clients.</summary>
public readonly record struct LeaseCheckpoint(long Id, long RemainingTtl, ulong Term)
{
    private const int SecondsBits = 34;
    private const long SecondsMask = (1L << SecondsBits) - 1;
    private const ulong TermMask = (1UL << (63 - SecondsBits)) - 1;

    /// <summary>Whether <see cref="RemainingTtl"/> is above the lease's TTL.</summary>
    public bool IsWait { get; init; }

    /// <summary>The value for etcd's field <c>remaining_TTL</c>.</summary>
    public long Encoded => IsWait ? RemainingTtl : Prefix(Term) | RemainingTtl;

    /// <summary>Returns the seconds from which the successor of <paramref name="term"/>'s leader continues, or 0 if it
    /// must grant the full TTL. A positive value is a wait, or comes from etcd or an earlier release.</summary>
    internal static long Decode(long encoded, ulong term) =>
        encoded >= 0 ? encoded : (encoded & ~SecondsMask) == Prefix(term) ? encoded & SecondsMask : 0;

    private static long Prefix(ulong term) => long.MinValue | ((long)(term & TermMask) << SecondsBits);
}
