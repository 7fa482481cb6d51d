using System.Globalization;
using System.Text.RegularExpressions;
using Kv.Primitives;

namespace Kv.Snapshots;

/// <summary>The timelines of an archive, from one listing and their records. Damage to one timeline is noted, and
/// leaves the others usable.</summary>
public sealed partial class ArchiveContents
{
    private const int RecordsMax = 20_000;

    private readonly ArchiveFolder _folder;
    private readonly Dictionary<string, Timeline> _timelines = [];
    private readonly List<int> _numbers = [];
    private readonly List<(Timeline Timeline, string Name)> _bases = [];
    private readonly List<ArchiveDamagedException> _damage = [];

    private ArchiveContents(ArchiveFolder folder) => _folder = folder;

    /// <summary>The timelines that have a record and a base, oldest first.</summary>
    public IReadOnlyList<Timeline> Restorable { get; private set; } = [];

    /// <summary>Also has the folders of attempts that never became a timeline.</summary>
    public IEnumerable<Timeline> All => _timelines.Values;

    /// <summary>The records that are missing or cannot be read.</summary>
    public IReadOnlyList<ArchiveDamagedException> Damage => _damage;

    /// <summary>The key of a file that no archiver has written; null if there is none.</summary>
    public string? Stray { get; private set; }

    public int NextNumber { get; private set; } = 1;

    public static async Task<ArchiveContents> ReadAsync(ArchiveFolder folder, CancellationToken cancellationToken)
    {
        var contents = new ArchiveContents(folder);
        await foreach (StoredObject found in folder.Store.ListAsync(folder.Prefix, cancellationToken))
            contents.Add(found);
        foreach (int number in contents._numbers)
            await contents.ReadTimelineAsync(number, cancellationToken);
        foreach ((Timeline timeline, string name) in contents._bases)
            await contents.ReadBaseAsync(timeline, name, cancellationToken);

        // Log without any base is no loss: an archiver that was cut off wrote it after retention deleted the timeline.
        foreach (Timeline timeline in contents.All.Where(each => each is { Record: null, Attempts.Count: > 0 }))
        {
            if (timeline.Segments.Last > 0)
                await contents.ReadTimelineAsync(NumberOf(timeline.Id), cancellationToken, timeline);
        }

        // An older timeline has no base while retention deletes it. The newest always has one.
        if (contents.All.MaxBy(each => each.Number) is { Record: not null, Bases.Count: 0, Damage: null } newest)
            await contents.ReadBasesAgainAsync(newest, cancellationToken);
        contents.Restorable =
        [
            .. contents.All.Where(each => each is { Record: not null, Bases.Count: > 0 }).OrderBy(each => each.Number),
        ];
        return contents;
    }

    /// <summary>The timelines that are linked to a cluster by its ID or its owner, directly or through others.
    /// </summary>
    public IReadOnlyList<Timeline> RelatedTo(string clusterId, string? owner)
    {
        List<Timeline> related = [.. All.Where(each => each.Record?.IsRelatedTo(clusterId, owner) == true)];
        for (int at = 0; at < related.Count; at++)
        {
            TimelineRecord known = related[at].Record!;
            related.AddRange(
                [.. All.Where(each => each.Record?.IsRelatedTo(known.ClusterId, known.Owner) == true).Except(related)]);
        }

        return [.. related.OrderBy(each => each.Number)];
    }

    private static int NumberOf(string text) => int.Parse(text.AsSpan(0, 8), CultureInfo.InvariantCulture);

    private void Add(StoredObject found)
    {
        Match match = FileName().Match(found.Key[_folder.Prefix.Length..]);
        if (!match.Success)
        {
            if (!found.Key.EndsWith(".access-check", StringComparison.Ordinal) && !found.Key.EndsWith('/'))
                Stray ??= found.Key;
            return;
        }

        if (_numbers.Count + _bases.Count + _timelines.Count > RecordsMax)
            throw new CommandFailedException($"{_folder.Url} holds too many timelines and bases for one archive");
        if (match.Groups["number"] is { Success: true, Value: var number })
        {
            _numbers.Add(NumberOf(number));
            NextNumber = Math.Max(NextNumber, NumberOf(number) + 1);
            return;
        }

        Timeline timeline = Get(match.Groups["id"].Value);
        if (match.Groups["name"] is { Success: true, Value: var name })
        {
            timeline.Attempts[name] = new[] { timeline.Attempts.GetValueOrDefault(name), found.Time }.Max();
            if (match.Groups["ending"].Value == ArchiveFolder.RecordEnding)
                _bases.Add((timeline, name));
            return;
        }

        long sequence = long.Parse(match.Groups["sequence"].ValueSpan, CultureInfo.InvariantCulture);
        (long first, long last) = timeline.Segments;
        timeline.Segments = (first == 0 ? sequence : Math.Min(first, sequence), Math.Max(last, sequence));
        NextNumber = Math.Max(NextNumber, NumberOf(timeline.Id) + 1);
    }

    private Timeline Get(string id) => _timelines.GetValueOrDefault(id) ?? (_timelines[id] = new Timeline(id));

    /// <param name="needing">A timeline with log, whose record the listing did not show. It may be very new.</param>
    private async Task ReadTimelineAsync(int number, CancellationToken cancellationToken, Timeline? needing = null)
    {
        string key = _folder.TimelineKey(number);
        try
        {
            TimelineRecord? record = (await _folder.TryReadAsync<TimelineRecord>(key, cancellationToken))?.Header;
            if (record is null && needing is not null)
                throw _folder.Damage(key, "is missing");
            if (record is not null && (record.Number != number || record.Id != (needing?.Id ?? record.Id)))
                throw _folder.Damage(key, $"is foreign: it was written for the timeline {record.Id}");
            if (record is not null)
                Get(record.Id).Record = record;
        }
        catch (ArchiveDamagedException damage)
        {
            _damage.Add(damage);
        }
    }

    // The listing may have passed the timeline's folder just before its first base appeared.
    private async Task ReadBasesAgainAsync(Timeline timeline, CancellationToken cancellationToken)
    {
        string bases = _folder.BaseKey(timeline.Id, "", "");
        await foreach (StoredObject found in _folder.Store.ListAsync(bases, cancellationToken))
        {
            if (found.Key.EndsWith(ArchiveFolder.RecordEnding, StringComparison.Ordinal))
                await ReadBaseAsync(timeline, Path.GetFileNameWithoutExtension(found.Key), cancellationToken);
        }

        if (timeline is { Bases.Count: 0, Damage: null })
            _damage.Add(timeline.Damage = _folder.Damage(bases, "has no record of a base: NAME.json is missing"));
    }

    private async Task ReadBaseAsync(Timeline timeline, string name, CancellationToken cancellationToken)
    {
        string key = _folder.BaseKey(timeline.Id, name, ArchiveFolder.RecordEnding);
        try
        {
            if ((await _folder.TryReadAsync<BaseRecord>(key, cancellationToken))?.Header is not { } record)
                return; // Retention has just deleted it.
            if ((record.Timeline, record.Name) != (timeline.Id, name))
                throw _folder.Damage(key, $"is foreign: it was written for {record.Timeline}/bases/{record.Name}");
            timeline.Bases = [.. timeline.Bases.Append(record).OrderBy(each => (each.Index, each.Time))];
        }
        catch (ArchiveDamagedException damage)
        {
            timeline.Damage ??= damage;
            _damage.Add(damage);
        }
    }

    [GeneratedRegex(
        @"\A(timelines/(?<number>[0-9]{8})\.json|(?<id>[0-9]{8}-[0-9a-f]{8})/(log/(?<sequence>[0-9]{16})\.log|"
        + @"bases/(?<name>[0-9TZ]{16}-[0-9a-f]{8})(?<ending>\.json|\.begun|\.base(\.[0-9a-f]{12})?(\.label)?)))\z")]
    private static partial Regex FileName();
}
