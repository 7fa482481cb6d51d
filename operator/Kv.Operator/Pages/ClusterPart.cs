using k8s.Models;
using Kv.Kubernetes.Events;
using Kv.Operator.Api;
using Kv.Operator.Reconciling;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Pages;

/// <summary>Renders one cluster: its state, current operation, members, snapshots and conditions.</summary>
internal sealed class ClusterPart(
    V1KvCluster cluster, IReadOnlyList<V1KvSnapshot> snapshots, IReadOnlyList<RecordedEvent> events)
{
    private readonly KvClusterStatus _status = cluster.Status ?? new KvClusterStatus();

    private string Name => $"{cluster.Namespace()}/{cluster.Name()}";

    /// <summary>The HTML ID of this section. It is unambiguous because a namespace cannot contain a dot.</summary>
    private string Id => $"c-{cluster.Namespace()}.{cluster.Name()}";

    public Markup Write()
    {
        ClusterState state = ClusterStates.Of(cluster);
        string look = state.ToString().ToLowerInvariant();
        return Markup.Of(
            $"""
            <article class="cluster {look}" aria-labelledby="{Id}">
            <header><h2 id="{Id}"><span class="space">{cluster.Namespace()}/</span>{cluster.Name()}</h2>
            <p class="badge {look}">{StatusIcons.Of(state)}{ClusterStates.TextOf(state)}</p></header>
            {OpenWarning()}{Body(state)}
            </article>

            """);
    }

    /// <summary>A cluster that needs no attention is collapsed to one line.</summary>
    private Markup Body(ClusterState state)
    {
        V1KvSnapshot? newest = snapshots.MaxBy(snapshot => snapshot.CreationTimestamp());
        bool isQuiet = state == ClusterState.Healthy && (newest is null || SnapshotReport.IsGood(newest));
        Markup open = isQuiet ? Markup.Empty : Markup.Of($" open data-attention");
        string version = (_status.Release is { } release ? $", release {release}" : "") +
            (_status.Version is { } known ? $", version {known}" : "");
        return Markup.Of(
            $"""
            <details id="{Id}-body"{open}><summary id="{Id}-brief">{_status.ReadyReplicas ?? 0} of
            {cluster.Spec.Replicas} voters ready{version}</summary>
            {Doing(state)}{Facts()}{Members()}{Foreign()}{new SnapshotTable(Id, Name, snapshots).Write()}
            {Events()}{Conditions()}</details>
            """);
    }

    private Markup OpenWarning() =>
        ClusterStates.ConditionOf(cluster, Exposure.ConditionType) is { Status: "True" } open
            ? Markup.Of($"""<p class="exposed"><strong>This cluster is open.</strong> {open.Message}</p>""")
            : Markup.Empty;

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

    /// <summary>Renders the operator's current action and its reason, or what it is waiting for.</summary>
    private Markup Doing(ClusterState state)
    {
        if (state == ClusterState.New)
            return Markup.Of($"""<p class="doing">The operator has not reconciled this cluster yet.</p>""");
        Markup since = _status.Operation?.StartedAt is { } started
            ? Markup.Of($""" <span class="since">(started {DisplayFormat.Time(started)})</span>""")
            : Markup.Empty;
        string what = cluster.DeletionTimestamp() is null ? _status.Phase ?? "" : "Deleting";
        Markup why = string.IsNullOrEmpty(_status.Message) ? Markup.Empty : Markup.Of($" {_status.Message}");
        return Markup.Of(
            $"""
            <div class="doing"><p><strong>{what}</strong>{since}:{why}</p>
            {Trouble(state)}{Upgrade()}{Recovery()}{Adoption()}</div>

            """);
    }

    /// <summary>Reasons are shown verbatim, so that users can look them up in docs/troubleshooting.md.</summary>
    private Markup Trouble(ClusterState state)
    {
        V1Condition? condition = state switch
        {
            ClusterState.Down => ClusterStates.ConditionOf(cluster, "Available"),
            ClusterState.Invalid => ClusterStates.ConditionOf(cluster, "SpecValid"),
            ClusterState.Degraded => ClusterStates.ConditionOf(cluster, "Degraded"),
            _ => null,
        };
        if (condition is null)
            return Markup.Empty;
        Markup message = condition.Message == _status.Message ? Markup.Empty : Markup.Of($": {condition.Message}");
        Markup when = DisplayFormat.Time(condition.LastTransitionTime);
        return Markup.Of($"""<p class="why">Reason <code>{condition.Reason}</code>, reported {when}{message}</p>""");
    }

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

    private Markup Facts()
    {
        string scheme = cluster.Spec.Tls?.Client is null ? "http" : "https";
        string service = $"{scheme}://{Names.ClientServiceOf(cluster.Name())}.{cluster.Namespace()}.svc:2379";
        var facts = new List<(string Name, Markup Value)>
        {
            ("Leader", DisplayFormat.Text(_status.Leader)),
            ("Endpoint", DisplayFormat.Code(service)),
            ("Cluster ID", DisplayFormat.Code(_status.ClusterId)),
        };
        if (cluster.Spec.Snapshots is not null)
        {
            facts.Add(("Last successful snapshot", DisplayFormat.Time(_status.Snapshots?.LastSuccess)));
            facts.Add(("Next snapshot", DisplayFormat.Time(_status.Snapshots?.NextRun)));
        }

        if (_status.CertificatesExpireAt is { } expiry)
            facts.Add(("Certificates expire", DisplayFormat.Time(expiry)));
        if (_status.LastRecovery is { } last)
            facts.Add(("Last recovery", Markup.Of($"{DisplayFormat.Time(last.EndedAt)}: {last.Outcome}")));
        IEnumerable<Markup> lines = facts.Select(fact =>
            Markup.Of($"<div><dt>{fact.Name}</dt><dd>{fact.Value}</dd></div>"));
        return Markup.Of($"""<dl class="facts">{lines}</dl>""");
    }

    private Markup Members() => _status.Members is { Count: > 0 } members
        ? new MemberTable(cluster).Write($"{Id}-members", $"Members of {Name}", members)
        : Markup.Empty;

    private Markup Foreign()
    {
        if (_status.Adoption?.ForeignMembers is not { Count: > 0 } members)
            return Markup.Empty;
        return Tables.Of(
            $"{Id}-foreign",
            $"Original etcd members of {Name}",
            ["Name", "Role", "Healthy", "Version", "Peer URL"],
            members.Select(member => new[]
            {
                DisplayFormat.Text(member.Name ?? member.Id),
                DisplayFormat.Text(member.Role),
                DisplayFormat.YesOrNo(member.Healthy, "yes", "no"),
                DisplayFormat.Text(member.Version),
                DisplayFormat.Code(member.PeerUrl),
            }));
    }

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
