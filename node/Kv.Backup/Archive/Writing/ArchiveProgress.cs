namespace Kv.Backup;

/// <summary>What an archiver has stored of the timeline that it continues.</summary>
/// <param name="Bases">The bases from which no file is known to be missing, oldest first. The restorable window begins
/// with the first.</param>
public sealed record ArchiveProgress(TimelineRecord Timeline, IReadOnlyList<BaseRecord> Bases, LogEnd End)
{
    /// <summary>Where the cluster's data came from, according to a member; null if no member knows. Unlike the link in
    /// the timeline's record, this one cannot be forged by writing to the archive.</summary>
    public DataLink? Origin { get; init; }

    /// <summary>Whether a member has reported that it formed the cluster without any data.</summary>
    public bool IsFoundedEmpty { get; init; }
}
