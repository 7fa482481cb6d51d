using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Decides the ID and the first revision of the cluster that a restore from an archive creates. Each member
/// runs its own restore, so both follow from the moment, the flags and the archive. The ID also depends on the
/// revision. Members that differ in their data or their revision can therefore never form one cluster.</summary>
public sealed class RestoredCluster(ArchiveReader archive, RestorePoint point, RestoreOptions options)
{
    // Every timeline counts, because a restored cluster that is archived without an owner is related to no other.
    private readonly long _highest = Math.Max(point.Revision, archive.Windows.Max(each => each.Until.Revision));

    /// <summary>The revision that a person has named with --new-revision; null for none.</summary>
    public long? NamedRevision { get; init; }

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>Returns the options with which the member is written. Their token decides the IDs, and their minimum is
    /// the first revision, or 0 if the revision is kept.</summary>
    /// <exception cref="CommandFailedException">The cluster would repeat revisions.</exception>
    public RestoreOptions Decide()
    {
        if (NamedRevision is { } named)
        {
            bool isUnused = named > _highest || FindClusterAt(named) is not null;
            return isUnused ? BeginningAt(named) : throw new CommandFailedException(
                $"--new-revision must be above {_highest}, which the archive has reached");
        }

        if (options.RevisionAfter(_highest) is { } requested)
            return BeginningAt(requested);
        if (options.KeepsRevision)
            return BeginningAt(0);

        TimeSpan age = ArchiveTime.Now(Clock) - ArchiveTime.ToTime(archive.Windows[^1].Until.Time);
        long unused = UnusedRevision.Above(_highest, age, options);
        if (options.Members.Count > 1)
            RequireFirstRestore(unused);
        return BeginningAt(unused);
    }

    // If the archive already has the cluster that this very command creates, this is either a late member of that
    // cluster, or a second restore. The first needs the same revision, and the second a higher one.
    private void RequireFirstRestore(long unused)
    {
        IEnumerable<long> starts = archive.Windows.Reverse()
            .Select(each => each.From.Revision - (each.From.Revision % UnusedRevision.Block)).Distinct();
        foreach (long start in starts)
        {
            if (FindClusterAt(start) is not { } earlier)
                continue;
            throw new CommandFailedException(
                $"this moment was already restored with these flags, as the cluster {earlier.ClusterId} of timeline "
                + $"{earlier.Number}. To restore it again, add --new-revision {unused} for every member. If this is "
                + $"instead a member of that cluster that has never run, add --new-revision {start}");
        }
    }

    /// <summary>Finds a timeline of the cluster that this restore creates if it begins at the given revision.</summary>
    private TimelineRecord? FindClusterAt(long revision)
    {
        string id = $"{BeginningAt(revision).ClusterId:x}";
        return archive.Windows.Select(each => each.Timeline.Record!).FirstOrDefault(each => each.ClusterId == id);
    }

    private RestoreOptions BeginningAt(long revision) => options with
    {
        Token = $"{options.Token}/{point.ClusterId}/{point.Timeline}/{point.Index}/{revision}",
        MinRevision = revision,
        BumpRevision = 0,
    };
}
