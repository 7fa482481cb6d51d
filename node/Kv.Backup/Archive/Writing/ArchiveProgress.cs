namespace Kv.Backup;

/// <summary>What an archiver has stored of the timeline that it continues.</summary>
/// <param name="Bases">The bases from which no file is known to be missing, oldest first. The restorable window begins
/// with the first.</param>
public sealed record ArchiveProgress(TimelineRecord Timeline, IReadOnlyList<BaseRecord> Bases, LogEnd End);
