using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>The timelines of an archive, from one listing and their records. Damage to one timeline is noted, and
/// leaves the others usable.</summary>
public sealed partial class ArchiveContents
{
    private const int RecordsMax = 20_000;

    /// <summary>These pages of a <see cref="SegmentSet"/> take about 24 MB. They hold 134 million segments, which an
    /// archiver with the default interval writes in 42 years.</summary>
    private const int SegmentPagesMax = 128 << 10;

    /// <summary>How many files a bucket usually lists in one response.</summary>
    private const int FilesPerRequest = 1000;

    private readonly ArchiveFolder _folder;
    private readonly Dictionary<string, Timeline> _timelines = [];
    private readonly SortedSet<int> _numbers = [];
    private readonly SortedSet<int> _listedRecords = [];
    private readonly Dictionary<int, ArchiveDamagedException> _unreadable = [];
    private readonly Dictionary<string, DateTime> _markTimes = [];
    private int _recordCount;
    private int _segmentPages;

    private ArchiveContents(ArchiveFolder folder) => _folder = folder;

    /// <summary>The timelines that have a record and a base, oldest first.</summary>
    public IReadOnlyList<Timeline> Restorable { get; private set; } = [];

    /// <summary>All timelines, including the folders of failed attempts to begin one.</summary>
    public IEnumerable<Timeline> All => _timelines.Values;

    /// <summary>Why the newest timeline is not among the restorable ones; null if it is.</summary>
    public ArchiveDamagedException? NewestLoss { get; private set; }

    /// <summary>The key of a file that no archiver has written; null if there is none.</summary>
    public string? Stray { get; private set; }

    /// <summary>When the newest listed file was written, by the store's clock.</summary>
    public DateTime NewestFile { get; private set; }

    public int NextNumber { get; private set; } = 1;

    /// <summary>Whether the listing showed any <see cref="ReplacementMark"/>.</summary>
    public bool HasMarks => _markTimes.Count > 0;

    public static async Task<ArchiveContents> ReadAsync(ArchiveFolder folder, CancellationToken cancellationToken)
    {
        var contents = new ArchiveContents(folder);
        await contents.ListAsync(folder.Prefix, cancellationToken);
        foreach (int number in contents._numbers.Where(each => !contents.IsExpired(each)).ToList())
            await contents.ReadRecordAsync(number, cancellationToken);

        // A listing may be stale, so look up the next timeline numbers directly. The newest timeline's bases are listed
        // again below if none was seen, because the first one may have appeared during the listing.
        for (int next = 0; next != contents.NextNumber && contents._timelines.Count <= RecordsMax;)
        {
            await contents.ReadRecordAsync(next = contents.NextNumber, cancellationToken);
            if (contents._unreadable.TryGetValue(next, out ArchiveDamagedException? nonsense))
                throw new IOException($"{nonsense.Message}, and is not listed; check the endpoint and any proxy");
        }

        foreach (Timeline timeline in contents.All.ToList())
        {
            if (timeline.Number == contents.NextNumber - 1 && !timeline.BaseFiles.Values.Any(HasRecord))
                await contents.ListAsync(folder.BaseKey(timeline.Id, "", ""), cancellationToken);
            await contents.ReadBasesAsync(timeline, cancellationToken);
        }

        foreach (Timeline timeline in contents.All.Where(each => each is { Record: null, Segments.Last: > 0 }))
            timeline.Record = await contents.FindCopyAsync(timeline, cancellationToken);
        contents.Restorable =
        [
            .. contents.All.Where(each => each is { Record: not null, Bases.Count: > 0 }).OrderBy(each => each.Number),
        ];

        // Retention deletes only timelines that are older than those that remain.
        contents.NewestLoss = contents.FindNewestLoss()
            ?? await folder.FindHiddenAsync(folder.TimelinesPrefix, contents.NewestFile, cancellationToken);
        if (contents._listedRecords.Count == 0)
            contents.NewestLoss ??= await folder.FindShadowAsync(folder.TimelinesPrefix, cancellationToken);
        return contents;
    }

    /// <summary>Whether the listing showed a <see cref="ReplacementMark"/> for this cluster.</summary>
    public bool ListsMarkOf(string clusterId) => MarkTimeOf(clusterId) is not null;

    /// <summary>When this cluster's mark was written, by the store's clock; null if the listing showed none.</summary>
    public DateTime? MarkTimeOf(string clusterId) =>
        _markTimes.TryGetValue(_folder.ReplacedKey(clusterId), out DateTime written) ? written : null;

    private static bool HasRecord(List<StoredObject> files) =>
        files.Exists(file => file.Key.EndsWith(ArchiveFolder.RecordEnding, StringComparison.Ordinal));

    // A failed attempt can outlast the timeline with its number. A view would report the record that retention has
    // deleted. An archiver still looks it up, because it must not delete files on the evidence of a listing.
    private bool IsExpired(int number) => _folder.Store is BucketView
        && number < _listedRecords.Max && !_listedRecords.Contains(number)
        && !All.Any(each => each.Number == number && (each.Segments.Last > 0 || each.BaseFiles.Values.Any(HasRecord)));

    private async Task ListAsync(string prefix, CancellationToken cancellationToken)
    {
        long count = 0;
        await foreach (StoredObject found in _folder.Store.ListAsync(prefix, cancellationToken))
        {
            // Listing millions of files can take longer than a restore may go without progress.
            if (++count % FilesPerRequest == 0)
                WorkWatch.Note(WorkUnit.Request);
            Match match = FileName().Match(found.Key[Math.Min(_folder.Prefix.Length, found.Key.Length)..]);
            if (match.Success)
                Add(found, match);
            else if (!Harmless().IsMatch(found.Key))
                Stray ??= found.Key;
            else if (found.Key.StartsWith(_folder.ReplacedKey(""), StringComparison.Ordinal))
                AddMark(found);
            if (_recordCount > 4 * RecordsMax || _segmentPages > SegmentPagesMax)
                throw new CommandFailedException($"{_folder.Url} holds too many files for one archive");
        }
    }

    private void Add(StoredObject found, Match match)
    {
        NewestFile = found.Time > NewestFile ? found.Time : NewestFile;
        if (match.Groups["number"] is { Success: true } number)
        {
            int listed = int.Parse(number.ValueSpan, CultureInfo.InvariantCulture);
            _numbers.Add(listed);
            _listedRecords.Add(listed);
            _recordCount++;
            return;
        }

        Timeline timeline = Get(match.Groups["id"].Value);
        _numbers.Add(timeline.Number);
        timeline.NoteWritten(found.Time);
        if (match.Groups["name"] is { Success: true, Value: var name })
        {
            timeline.BaseFiles[name] = [.. timeline.BaseFiles.GetValueOrDefault(name) ?? [], found];
            _recordCount++;
            return;
        }

        int pagesBefore = timeline.Listed.PageCount;
        timeline.AddSegment(long.Parse(match.Groups["sequence"].ValueSpan, CultureInfo.InvariantCulture));
        NextNumber = Math.Max(NextNumber, timeline.Number + 1);
        _segmentPages += timeline.Listed.PageCount - pagesBefore;
    }

    private void AddMark(StoredObject mark)
    {
        string name = mark.Key[_folder.ReplacedKey("").Length..];
        if (name.All(char.IsAsciiHexDigitLower) && _markTimes.TryAdd(mark.Key, mark.Time))
            _recordCount++;
    }

    private Timeline Get(string id) => _timelines.GetValueOrDefault(id) ?? (_timelines[id] = new Timeline(id));

    private async Task ReadRecordAsync(int number, CancellationToken cancellationToken)
    {
        string key = _folder.TimelineKey(number);
        try
        {
            if ((await _folder.TryReadAsync<TimelineRecord>(key, cancellationToken))?.Header is not { } record)
                return;
            if (record.Number != number || !FileName().IsMatch($"{record.Id}/log/{number:d16}.log")
                || !record.Id.StartsWith($"{number:d8}", StringComparison.Ordinal)
                || (!_timelines.ContainsKey(record.Id)
                    && All.Any(each => each.Number == number && each.Segments.Last > 0)))
            {
                throw _folder.Damage(key, $"is foreign: it was written for the timeline {record.Id}");
            }

            Get(record.Id).Record = record;
        }
        catch (ArchiveDamagedException damage)
        {
            _unreadable[number] = damage;
        }

        NextNumber = Math.Max(NextNumber, number + 1);
    }

    private async Task ReadBasesAsync(Timeline timeline, CancellationToken cancellationToken)
    {
        List<BaseRecord> bases = [];
        foreach (string name in timeline.BaseFiles.Where(each => HasRecord(each.Value)).Select(each => each.Key))
        {
            string key = _folder.BaseKey(timeline.Id, name, ArchiveFolder.RecordEnding);
            try
            {
                if ((await _folder.TryReadAsync<BaseRecord>(key, cancellationToken))?.Header is not { } record)
                    continue; // Retention has just deleted it.
                if ((record.Timeline, record.Name) != (timeline.Id, name))
                    throw _folder.Damage(key, $"is foreign: it was written for {record.Timeline}/bases/{record.Name}");
                bases.Add(record);
            }
            catch (ArchiveDamagedException damage)
            {
                timeline.Unreadable[name] = damage;
            }
        }

        timeline.Bases = [.. bases.OrderBy(each => (each.Index, each.Time))];
    }

    // Recovers a lost timeline record from its copy in a base record. If no base has a copy, the record is rebuilt from
    // the cluster ID in a base's label.
    private async Task<TimelineRecord?> FindCopyAsync(Timeline timeline, CancellationToken cancellationToken)
    {
        if (timeline.Bases.LastOrDefault(each => each.Of?.Id == timeline.Id) is { } copy)
            return copy.Of;
        foreach (BaseRecord start in timeline.Bases)
        {
            string key = _folder.BaseKey(timeline.Id, start.Name, ArchiveFolder.BaseEnding);
            IEnumerable<string> labels = timeline.BaseFiles[start.Name].Select(file => file.Key)
                .Where(name => SnapshotStorage.SubjectsOf(name).Contains(key));
            if (await new SnapshotStorage(_folder.Store, key).FindAsync(cancellationToken, labels)
                is { Label.ClusterId: { } cluster })
            {
                return new TimelineRecord(
                    SealedFile.Version, timeline.Number, timeline.Id, cluster, null, null, default, start.Time);
            }
        }

        return null;
    }

    private ArchiveDamagedException? FindNewestLoss()
    {
        int number = NextNumber - 1;
        if (number == 0 || (Restorable.Count > 0 && Restorable[^1].Number == number))
            return null;
        Timeline? newest = All.Where(each => each.Number == number)
            .MaxBy(each => (each.Record is not null, each.Segments.Last));
        return newest is { Bases.Count: 0 }
            ? newest.Unreadable.Values.FirstOrDefault()
                ?? _folder.Damage(_folder.BaseKey(newest.Id, "", ""), "has no record of a base: NAME.json is missing")
            : _unreadable.GetValueOrDefault(number) ?? _folder.Damage(_folder.TimelineKey(number), "is missing");
    }

    [GeneratedRegex(
        @"\A(timelines/(?<number>[0-9]{8})\.json|(?<id>[0-9]{8}-[0-9a-f]{8})/(log/(?<sequence>[0-9]{16})\.log|"
        + @"bases/(?<name>[0-9TZ]{16}-[0-9a-f]{8})(\.json|\.begun|\.base(\.[0-9a-f]{12})?(\.label)?)))\z")]
    private static partial Regex FileName();

    // Keys that are not stray files: access checks, marks, and folders, which some stores list as objects.
    [GeneratedRegex(
        @"(\.access-check|/|(\A|/)(timelines|replaced(/[0-9a-f]{1,16})?|[0-9]{8}-[0-9a-f]{8}(/log|/bases)?))\z")]
    private static partial Regex Harmless();
}
