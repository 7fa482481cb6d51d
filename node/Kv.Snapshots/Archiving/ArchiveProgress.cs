namespace Kv.Snapshots;

/// <summary>What an archiver has stored of the timeline that it continues.</summary>
/// <param name="Oldest">The base with which the restorable window begins.</param>
public sealed record ArchiveProgress(TimelineRecord Timeline, BaseRecord Oldest, BaseRecord Newest, LogEnd End);
