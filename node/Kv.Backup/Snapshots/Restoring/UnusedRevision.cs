namespace Kv.Backup;

/// <summary>Chooses a revision for a restored cluster that no client has seen, although a backup lacks the last writes.
/// </summary>
public static class UnusedRevision
{
    /// <summary>Chosen revisions begin at a multiple of this number.</summary>
    public const long Block = 1_000_000_000;

    /// <summary>More than a cluster writes on average.</summary>
    private const long RevisionsPerSecond = 100_000;

    /// <summary>Leaves at least one whole block for the writes that the backup never got. The result changes only once
    /// in a block of writes, so members that read a growing archive at different times still agree on it.</summary>
    /// <param name="highest">The highest revision that the backup knows.</param>
    /// <param name="age">The time since the backup's last moment. It counts only for a sole member, which need not
    /// agree with another. That member also skips the revisions of restored clusters that were never backed up.</param>
    public static long Above(long highest, TimeSpan age, RestoreOptions options)
    {
        long elapsed = options.Members.Count == 1 ? Math.Max(0, (long)(age.TotalSeconds * RevisionsPerSecond)) : 0;
        return RestoredRevision.Bump(highest - (highest % Block), (2 * Block) + elapsed);
    }
}
