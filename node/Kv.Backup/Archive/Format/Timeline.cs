namespace Kv.Backup;

/// <summary>One timeline as a listing of the archive showed it. A listing may be truncated or stale, so a file that it
/// lacks is looked up directly before it counts as missing.</summary>
public sealed class Timeline(string id)
{
    private const int ProbesMax = 128;

    public string Id => id;

    /// <summary>Null if neither the record nor a copy of it can be read.</summary>
    public TimelineRecord? Record { get; internal set; }

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<BaseRecord> Bases { get; internal set; } = [];

    /// <summary>The lowest and highest number among the listed segments; 0 if there is none.</summary>
    public (long First, long Last) Segments { get; private set; }

    /// <summary>When the oldest listed file was written, by the store's clock; null if none was listed.</summary>
    public DateTime? FirstWritten { get; private set; }

    /// <summary>When the newest listed file was written, by the store's clock; null if none was listed.</summary>
    public DateTime? LastWritten { get; private set; }

    public int Number => int.Parse(id.AsSpan(0, 8), System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>The listed files of bases and attempts, by the name of the base.</summary>
    internal Dictionary<string, List<StoredObject>> BaseFiles { get; } = [];

    /// <summary>The bases whose record cannot be read.</summary>
    internal Dictionary<string, ArchiveDamagedException> Unreadable { get; } = [];

    internal SegmentSet Listed { get; } = new();

    /// <summary>Reads the last segment. There must be a base.</summary>
    /// <exception cref="ArchiveDamagedException">That segment cannot be read.</exception>
    public async Task<LogEnd> ReadEndAsync(ArchiveFolder folder, CancellationToken cancellationToken)
    {
        long last = await FindLastAsync(folder, cancellationToken);
        SealedFile<SegmentHeader>? file = last == 0 ? null : await folder.ReadSegmentAsync(id, last, cancellationToken);
        LogEnd end = file is null ? LogEnd.Of(Bases[0]) : LogEnd.Of(file.Header, file.Sha256);

        // Retention deletes only segments before a base, so it never hides the segment after the last.
        if (await folder.FindHiddenAsync(folder.SegmentKey(id, last + 1), default, cancellationToken) is { } hidden)
            throw hidden;
        bool looksEmpty = Listed.PageCount == 0;
        if (looksEmpty && await folder.FindShadowAsync(folder.SegmentKey(id, 1), cancellationToken) is { } other)
            throw other;

        // A base is recorded only after the log has reached it.
        return end.Last >= Bases[^1].Index ? end : throw folder.Damage(folder.SegmentKey(id, last + 1), "is missing");
    }

    /// <summary>Finds the bases that can be replayed up to the segment <paramref name="last"/>, because neither their
    /// snapshot nor a segment is missing.</summary>
    /// <returns>Those bases, and the error for a missing file that makes another base unusable.</returns>
    public async Task<(IReadOnlyList<BaseRecord> Whole, ArchiveDamagedException? Loss)> SurveyAsync(
        ArchiveFolder folder, long last, CancellationToken cancellationToken)
    {
        long first = Bases.Min(each => each.Segment);
        while (last >= first && (Listed.Contains(last) || await ExistsAsync(folder, last, cancellationToken)))
            last--;
        ArchiveDamagedException? loss = last < first ? null : folder.Damage(folder.SegmentKey(id, last), "is missing");
        List<BaseRecord> whole = [];
        foreach (BaseRecord start in Bases.Where(each => last < first || each.Segment > last))
        {
            string key = folder.BaseKey(id, start.Name, ArchiveFolder.BaseEnding);
            bool Fits(StoredObject? file) =>
                file?.Key == key && (start.Size == 0 ? file.Size > 0 : file.Size == start.Size);
            if (BaseFiles.GetValueOrDefault(start.Name)?.Exists(Fits) == true
                || Fits(await folder.Store.FindAsync(key, cancellationToken)))
            {
                whole.Add(start);
            }
            else
            {
                loss = folder.Damage(key, "is missing, or has another size than it was written with");
            }
        }

        return (whole, loss);
    }

    /// <summary>Returns the first missing segment from <paramref name="first"/> to <paramref name="last"/>, or null.
    /// </summary>
    internal async Task<long?> FindMissingAsync(ArchiveFolder folder, long first, long last, CancellationToken token)
    {
        while (first <= last && (Listed.Contains(first) || await ExistsAsync(folder, first, token)))
            first++;
        return first <= last ? first : null;
    }

    internal void NoteWritten(DateTime time)
    {
        FirstWritten = FirstWritten < time ? FirstWritten : time;
        LastWritten = LastWritten > time ? LastWritten : time;
    }

    internal void AddSegment(long sequence)
    {
        Listed.Add(sequence);
        Segments =
            (Segments.First == 0 ? sequence : Math.Min(Segments.First, sequence), Math.Max(Segments.Last, sequence));
    }

    // Probes for segments after the listed ones, doubling the step while it finds them. Before it stops, it also probes
    // two ahead, so that a single lost segment is not mistaken for the end.
    private async Task<long> FindLastAsync(ArchiveFolder folder, CancellationToken cancellationToken)
    {
        long last = Math.Max(Segments.Last, Bases.Max(each => each.Segment) - 1);
        for ((long step, int probes) = (1, 0); step > 0; probes++)
        {
            if (probes == ProbesMax || step > int.MaxValue)
                throw new IOException($"{folder.Url} claims to have every file that is asked for");
            if (await ExistsAsync(folder, last + step, cancellationToken))
                (last, step) = (last + step, step * 2);
            else if (step == 1 && await ExistsAsync(folder, last + 2, cancellationToken))
                last += 2;
            else
                step /= 2;
        }

        if (last > Segments.Last)
            Segments = (Segments.First, last);
        return last;
    }

    private async Task<bool> ExistsAsync(ArchiveFolder folder, long sequence, CancellationToken cancellationToken) =>
        await folder.Store.FindAsync(folder.SegmentKey(id, sequence), cancellationToken) is not null;
}
