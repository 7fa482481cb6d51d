using k8s.Models;
using Kv.Kubernetes.Events;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Trends;
using Kvoperator;

namespace Kv.Operator.StatusPage;

/// <summary>Renders one cluster's section of the status page: its problems, current operation, members, snapshots
/// and conditions.</summary>
/// <param name="history">The samples of the cluster's size and writes, for the charts.</param>
/// <param name="isAlone">Whether this is the only cluster on the page. The section then starts expanded. Otherwise it
/// starts collapsed to one row.</param>
internal sealed class ClusterSection(
    ClusterRow row,
    IReadOnlyList<V1KvSnapshot> snapshots,
    IReadOnlyList<RecordedEvent> events,
    IReadOnlyList<ClusterSample> history,
    bool isAlone)
{
    private readonly KvClusterStatus _status = row.Cluster.Status ?? new KvClusterStatus();

    private V1KvCluster Cluster => row.Cluster;

    private string Name => $"{Cluster.Namespace()}/{Cluster.Name()}";

    /// <summary>The HTML ID of this cluster's section. A dot separates the namespace from the name, which makes the ID
    /// unique, because a namespace cannot contain a dot.</summary>
    private string Id => $"c-{Cluster.Namespace()}.{Cluster.Name()}";

    /// <summary>Renders a cluster's whole section of the status page, as a summary line that expands to the
    /// details.</summary>
    /// <param name="prefixes">The key prefixes that take the most space in the cluster.</param>
    public Markup Write(IReadOnlyList<PrefixRow> prefixes)
    {
        Markup open = isAlone ? Markup.Of($" open") : Markup.Empty;
        return Markup.Of(
            $"""
            <article class="cluster {ClusterStates.LookOf(row.State)}" aria-labelledby="{Id}">
            <details id="{Id}-body"{open}>{row.Write(Id)}
            {ProblemList.Write(_status.Problems)}{Activity()}{HistoryCharts.Write(history)}{Facts()}{Members()}
            {EtcdMembers()}{Prefixes(prefixes)}{new SnapshotTable(Id, Cluster, snapshots).Write()}{Events()}
            {Conditions()}</details>
            </article>

            """);
    }

    /// <summary>Renders the status page's table of the key prefixes that take the most space in the cluster, or nothing
    /// if none are known.</summary>
    private Markup Prefixes(IReadOnlyList<PrefixRow> prefixes) => prefixes.Count == 0
        ? Markup.Empty
        : Tables.Of(
            $"{Id}-prefixes",
            $"Largest prefixes of {Name}",
            ["Prefix", "Keys", "Size", "History"],
            prefixes.Select(each => new[]
            {
                Markup.Of($"""<code class="prefix">{each.Prefix}</code>"""),
                Markup.Of($"{each.Keys}"),
                Markup.Of($"{DisplayFormat.Bytes(each.Bytes)}"),
                Markup.Of($"{DisplayFormat.Bytes(each.HistoryBytes)}"),
            }));

    /// <summary>Renders the status page's table of the Kubernetes events that this operator has recently published for
    /// the cluster, or nothing if there are none.</summary>
    private Markup Events() => events.Count == 0
        ? Markup.Empty
        : Tables.Of(
            $"{Id}-events",
            $"Recent events of {Name}",
            ["Reason", "Type", "Time", "Message"],
            events.Select(each => new[]
            {
                DisplayFormat.Code(each.Reason),
                DisplayFormat.Text(each.Type.ToString()),
                DisplayFormat.Time(each.At),
                DisplayFormat.Text(each.Note),
            }));

    /// <summary>Renders what the operator is doing to the cluster and why, or what the operator is waiting
    /// for.</summary>
    private Markup Activity()
    {
        if (row.State == ClusterState.New)
            return Markup.Of($"""<p class="doing">The operator has not checked this cluster yet.</p>""");
        Markup since = _status.Operation?.StartedAt is { } started
            ? Markup.Of($""" <span class="since">(started {DisplayFormat.Time(started)})</span>""")
            : Markup.Empty;
        string phase = Cluster.DeletionTimestamp() is null ? _status.Phase ?? "" : "Deleting";
        bool isListed = _status.Problems?.Any(problem => problem.Message == _status.Message) == true;
        string why = isListed || string.IsNullOrEmpty(_status.Message) ? "" : $": {_status.Message}";
        return Markup.Of(
            $"""
            <div class="doing"><p><strong>{phase}</strong>{since}{why}</p>
            {Upgrade()}{Recovery()}{Adoption()}</div>

            """);
    }

    /// <summary>Renders the status page's progress bar for a version upgrade, which counts the members that have the
    /// new version. Renders nothing if no upgrade is in progress.</summary>
    private Markup Upgrade()
    {
        if (_status.Upgrade is not { } upgrade)
            return Markup.Empty;
        IList<KvMemberStatus> members = _status.Members ?? [];
        int done = members.Count(member => member.Version == upgrade.To || member.Release == upgrade.To);
        return Markup.Of(
            $"""
            <p>Upgrade from {upgrade.From} to {upgrade.To}:
            <progress max="{members.Count}" value="{done}" aria-label="Members upgraded"></progress>
            {done} of {members.Count} members</p>
            """);
    }

    /// <summary>Renders the status page's line about a recovery in progress, or nothing if there is none. A recovery
    /// replaces the cluster's members, as in a restore in place or a rebuild after a lost quorum.</summary>
    private Markup Recovery() => _status.Recovery is { } recovery
        ? Markup.Of(
            $"""
            <p>Recovery {recovery.Number ?? 0}, started {DisplayFormat.Time(recovery.StartedAt)}, is at step
            <strong>{recovery.Step}</strong>. The request was <code>{recovery.Request}</code>.</p>
            """)
        : Markup.Empty;

    private Markup Adoption() => _status.Adoption is { AdoptedAt: null } adoption
        ? Markup.Of($"""<p>Adoption of an etcd cluster: <strong>{adoption.Phase}</strong>.</p>""")
        : Markup.Empty;

    /// <summary>Renders the status page's list of a cluster's key facts, such as its leader, endpoint, version and
    /// backup times. Facts that do not apply to the cluster are left out.</summary>
    private Markup Facts()
    {
        // The URL follows the TLS mode that the status records as in force, because the spec may ask for a change that
        // is not complete. The spec counts only if the status records no mode.
        TlsRecord tls = TlsInForce.Recorded(_status) ?? TlsInForce.Wanted(Cluster);
        string scheme = tls.Client.UsesTls ? "https" : "http";
        string service = $"{scheme}://{Names.ClientServiceOf(Cluster.Name())}.{Cluster.Namespace()}.svc:2379";
        var facts = new List<(string Name, Markup Value)>
        {
            ("Leader", DisplayFormat.Text(_status.Leader)),
            ("Endpoint", DisplayFormat.Code(service)),
            ("Cluster ID", DisplayFormat.Code(_status.ClusterId)),
            ("Version", DisplayFormat.Text(_status.Version)),
        };
        if (_status.Release is { } release)
            facts.Add(("Release", DisplayFormat.Text(release)));
        if (_status.Archive is { From: { } from, Until: { } until })
            facts.Add(("Archive", Markup.Of($"from {DisplayFormat.Time(from)} to {DisplayFormat.Time(until)}")));
        if (Cluster.Spec.Snapshots is not null)
        {
            facts.Add(("Last successful snapshot", DisplayFormat.Time(_status.Snapshots?.LastSuccess)));
            facts.Add(("Next snapshot", DisplayFormat.Time(_status.Snapshots?.NextRun)));
        }

        if (_status.CertificatesExpireAt is { } expiry)
            facts.Add(("Certificates expire", DisplayFormat.Time(expiry)));
        if (_status.Members is { Count: > 0 } members && members.All(member => member.CheckedAt is not null))
            facts.Add(("Data checked", DisplayFormat.Time(members.Min(member => member.CheckedAt))));
        if (_status.LastRecovery is { } last)
            facts.Add(("Last recovery", Markup.Of($"{DisplayFormat.Time(last.EndedAt)}: {last.Outcome}")));
        IEnumerable<Markup> lines = facts.Select(fact =>
            Markup.Of($"<div><dt>{fact.Name}</dt><dd>{fact.Value}</dd></div>"));
        return Markup.Of($"""<dl class="facts">{lines}</dl>""");
    }

    private Markup Members() => _status.Members is { Count: > 0 } members
        ? new MemberTable(Cluster).Write($"{Id}-members", $"Members of {Name}", members)
        : Markup.Empty;

    /// <summary>Renders the original members of an etcd cluster that is being adopted, or nothing if there are no such
    /// members.</summary>
    private Markup EtcdMembers()
    {
        if (_status.Adoption?.ForeignMembers is not { Count: > 0 } members)
            return Markup.Empty;
        return Tables.Of(
            $"{Id}-foreign",
            $"Original etcd members of {Name}",
            ["Name", "Role", "Serving", "Version", "Peer URL"],
            members.Select(member => new[]
            {
                DisplayFormat.Text(member.Name ?? member.Id),
                DisplayFormat.Text(member.Role),
                DisplayFormat.YesOrNo(member.Healthy, "yes", "no"),
                DisplayFormat.Text(member.Version),
                DisplayFormat.Code(member.PeerUrl),
            }));
    }

    /// <summary>Renders the status page's collapsed table of the cluster's conditions, or nothing if there are
    /// none.</summary>
    private Markup Conditions()
    {
        if (_status.Conditions is not { Count: > 0 } conditions)
            return Markup.Empty;
        Markup table = Tables.Of(
            $"{Id}-conditions",
            $"Conditions of {Name}",
            ["Condition", "Status", "Reason", "Changed", "Message"],
            conditions.Select(condition => new[]
            {
                DisplayFormat.Text(condition.Type),
                DisplayFormat.Text(condition.Status),
                DisplayFormat.Code(condition.Reason),
                DisplayFormat.Time(condition.LastTransitionTime),
                DisplayFormat.Text(condition.Message),
            }));
        return Markup.Of($"""<details id="{Id}-more"><summary id="{Id}-sum">Conditions</summary>{table}</details>""");
    }
}
