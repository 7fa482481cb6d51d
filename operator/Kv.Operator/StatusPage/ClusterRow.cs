using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.StatusPage;

/// <summary>Renders the one-line summary of a cluster in the status page's list.</summary>
internal sealed class ClusterRow(V1KvCluster cluster)
{
    private const int CauseLengthMax = 140;

    private readonly KvClusterStatus _status = cluster.Status ?? new KvClusterStatus();

    public V1KvCluster Cluster => cluster;

    public ClusterState State { get; } = ClusterStates.Of(cluster);

    /// <summary>Renders a cluster's line in the status page's list: its name, state, ready members, size, latest backup
    /// and problems.</summary>
    /// <param name="id">The HTML ID of the cluster's section.</param>
    public Markup Write(string id)
    {
        // During a scale-down, the cluster has more members than its spec asks for.
        int members = Math.Max(cluster.Spec.Replicas, _status.Members?.Count ?? 0);
        string size = _status.Members?.Max(member => member.DbSize) is { } bytes ? DisplayFormat.RoughBytes(bytes) : "";
        Markup backup = _status.RestorableUntil is { } until
            ? Markup.Of($"backup {DisplayFormat.Time(until)}")
            : Markup.Of($"no backup");
        string look = ClusterStates.LookOf(State);
        return Markup.Of(
            $"""
            <summary id="{id}-brief" class="row">
            <h2 id="{id}"><span class="space">{cluster.Namespace()}/</span>{cluster.Name()}</h2>
            <span class="badge {look}">{StatusIcons.Of(State)}{ClusterStates.TextOf(State)}</span>
            <span class="figure">{_status.ReadyReplicas ?? 0} of {members} ready</span>
            <span class="figure">{size}</span> <span class="figure">{backup}</span>
            <span class="cause">{Cause()}</span></summary>
            """);
    }

    /// <summary>Renders the message of the worst problem, and the reasons of the others. Without a problem, it renders
    /// the work in progress, if any.</summary>
    private Markup Cause()
    {
        if (_status.Problems is not [var worst, ..] problems)
            return State == ClusterState.Working ? Markup.Of($"{Shorten(_status.Message ?? "")}") : Markup.Empty;
        string others = string.Join(", ", problems.Skip(1).Select(problem => problem.Reason).Distinct());
        return Markup.Of($"{Shorten(worst.Message)}{(others.Length > 0 ? $" Also: {others}." : "")}");
    }

    /// <summary>Cuts a long message after a whole word, unless the first word is already too long.</summary>
    private static string Shorten(string message)
    {
        // A login is removed first, because a URL that is cut within its login would no longer be recognized.
        string text = UrlLogins.RemoveFrom(message);
        if (text.Length <= CauseLengthMax)
            return text;
        int end = text.LastIndexOf(' ', CauseLengthMax);
        return $"{text[..(end > 0 ? end : CauseLengthMax)]} …";
    }
}
