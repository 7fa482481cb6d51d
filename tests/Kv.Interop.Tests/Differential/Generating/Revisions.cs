namespace Kv.Interop.Tests.Differential;

/// <summary>The model's current and compacted revision, from which the generators draw revisions.</summary>
internal sealed class Revisions(Random random)
{
    public long Current { get; set; } = 1;

    /// <summary>The revision of the last compaction, or 0 before the first.</summary>
    public long Compacted { get; set; }

    public long Oldest => Math.Max(Compacted, 1);

    public bool IsReadable(long revision) => revision == 0 || (revision >= Oldest && revision <= Current);

    public long NextReadable() => random.NextInt64(Oldest, Current + 1);

    /// <summary>Any revision, often at the edges of the readable ones.</summary>
    public long NextAny() => random.Next(20) switch
    {
        < 12 => NextReadable(),
        < 15 => Current + random.Next(-1, 2),
        < 18 => Oldest + random.Next(-1, 2),
        18 => random.NextInt64(-2, Oldest),
        _ => Current + random.Next(1, 1000),
    };

    /// <summary>A revision that a key may have been created or changed at.</summary>
    public long NextRecent() => Math.Max(0, Current - random.Next(random.Pick(3, 30, 3000)));
}
