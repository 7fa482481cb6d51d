using System.Collections.Immutable;
using Kv.Backup;

namespace Kv.Node.Tests.Archives;

/// <summary>A write that a cluster has acknowledged.</summary>
/// <param name="Value">Null for a deletion.</param>
internal sealed record AcknowledgedWrite(string ClusterId, long Revision, string Key, string? Value);

/// <summary>What a cluster holds at a revision.</summary>
/// <param name="Writes">The writes that have led to this state, oldest first. They include those of the clusters whose
/// data this cluster continues.</param>
internal sealed record ModelState(string ClusterId, long Revision, ImmutableList<AcknowledgedWrite> Writes)
{
    public ImmutableSortedDictionary<string, string> Keys => Writes.GroupBy(each => each.Key)
        .Where(each => each.Last().Value is not null)
        .ToImmutableSortedDictionary(each => each.Key, each => each.Last().Value!, StringComparer.Ordinal);

    public override string ToString() => $"revision {Revision} of the cluster {ClusterId}";
}

/// <summary>A time at which a cluster served the clients, and its state at that time.</summary>
/// <param name="Promotions">How many promotions had taken place by then.</param>
internal sealed record Moment(DateTime Time, ModelState State, int Promotions);

/// <summary>The model of <see cref="SiteStorm"/>. It knows every state of every cluster, without reading an archive.
/// </summary>
internal sealed class WriteLedger
{
    private readonly List<ModelState> _states = [];
    private readonly Dictionary<string, Site> _homes = [];

    /// <summary>The acknowledged writes whose loss was neither requested nor reported.</summary>
    public HashSet<AcknowledgedWrite> Owed { get; } = [];

    /// <summary>The writes that a cluster has taken before its archive began.</summary>
    public HashSet<AcknowledgedWrite> InFirstBase { get; } = [];

    public List<Moment> Moments { get; } = [];

    /// <summary>The moments that the archive cannot place, because a member that knew the times of the writes around
    /// them was lost before those were archived.</summary>
    public HashSet<Moment> Undated { get; } = [];

    /// <summary>For each cluster that began empty, the writes that its status has offered to restore.</summary>
    public Dictionary<string, AcknowledgedWrite[]> Offered { get; } = [];

    public Site HomeOf(string clusterId) => _homes[clusterId];

    public IEnumerable<ModelState> StatesOf(string clusterId) => _states.Where(each => each.ClusterId == clusterId);

    public ModelState PresentOf(Site site) => StatesOf(site.ClusterId).Last();

    public ModelState At(string clusterId, long revision) =>
        StatesOf(clusterId).Single(each => each.Revision == revision);

    /// <summary>Notes that a site runs a new cluster.</summary>
    /// <param name="data">The state with which the cluster begins; null if it is empty.</param>
    public void Begin(Site site, ModelState? data)
    {
        _homes.Add(site.ClusterId, site);
        _states.Add(new ModelState(site.ClusterId, site.Revision, data?.Writes ?? []));
    }

    /// <summary>Notes that a site's cluster has kept its ID and its data, at a higher revision.</summary>
    public void Raise(Site site) => _states.Add(PresentOf(site) with { Revision = site.Revision });

    public void Write(Site site, string key, string? value)
    {
        site.Write(key, value);
        var write = new AcknowledgedWrite(site.ClusterId, site.Revision, key, value);
        _states.Add(new ModelState(site.ClusterId, site.Revision, PresentOf(site).Writes.Add(write)));
        Owed.Add(write);
    }

    public async Task NoteLostMemberAsync(Site site)
    {
        if (await ArchivedEndOfAsync(site) is { } end && end.Until.Revision < site.Revision)
        {
            DateTime until = ArchiveTime.ToTime(end.Until.Time);
            Undated.UnionWith(Moments.Where(each => each.State.ClusterId == site.ClusterId && each.Time > until));
        }
    }

    /// <summary>Returns the writes of a site's cluster that are only on its volumes.</summary>
    public async Task<AcknowledgedWrite[]> FindUnarchivedAsync(Site site)
    {
        long archived = (await ArchivedEndOfAsync(site))?.Until.Revision ?? 0;
        return [.. Owed.Where(each => each.ClusterId == site.ClusterId && each.Revision > archived)];
    }

    private static async Task<TimelineWindow?> ArchivedEndOfAsync(Site site) =>
        (await site.World.OpenAsync()).Windows.LastOrDefault(each => each.Timeline.Record!.ClusterId == site.ClusterId);
}
