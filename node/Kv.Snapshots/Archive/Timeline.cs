namespace Kv.Snapshots;

/// <summary>What a listing showed of one timeline.</summary>
public sealed class Timeline(string id)
{
    public string Id => id;

    /// <summary>Null if the record is missing or damaged.</summary>
    public TimelineRecord? Record { get; internal set; }

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<BaseRecord> Bases { get; internal set; } = [];

    /// <summary>The lowest and highest number among the segments; 0 if there is none.</summary>
    public (long First, long Last) Segments { get; internal set; }

    /// <summary>Why a record of this timeline cannot be read; null if all can.</summary>
    public ArchiveDamagedException? Damage { get; internal set; }

    public int Number => Record?.Number ?? 0;

    /// <summary>The names of all bases and attempts, with the time of their newest file.</summary>
    internal Dictionary<string, DateTime> Attempts { get; } = [];

    /// <summary>Reads the last segment. There must be a base.</summary>
    /// <exception cref="ArchiveDamagedException">That segment cannot be read.</exception>
    public async Task<LogEnd> ReadEndAsync(ArchiveFolder folder, CancellationToken cancellationToken)
    {
        // A base is recorded only after the log has reached it, which may have been after the listing saw the log.
        long last = Math.Max(Segments.Last, Bases[^1].Segment - 1);
        if (last == 0)
            return LogEnd.Of(Bases[0]);
        SealedFile<SegmentHeader> file = await folder.ReadSegmentAsync(id, last, cancellationToken);
        return LogEnd.Of(file.Header, file.Sha256);
    }
}
