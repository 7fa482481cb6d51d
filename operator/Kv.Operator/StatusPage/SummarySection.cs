using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.StatusPage;

/// <summary>Renders the summary at the top of the status page: this operator process's state and the number of clusters
/// in each state.</summary>
/// <param name="data">The page's data.</param>
/// <param name="shown">The number of clusters on the page.</param>
internal sealed class SummarySection(PageData data, int shown)
{
    /// <summary>The command that the page suggests when there are no clusters yet. The manifest comes from
    /// docs/start/install.md.</summary>
    private const string FirstCluster =
        """
        kubectl apply -f - <<EOF
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: demo }
        spec:
          replicas: 3
          storage: { size: 1Gi }
          tls: { client: { requireClientCertificate: true }, peer: {} }
        EOF
        """;

    private static readonly ClusterState[] States = Enum.GetValues<ClusterState>();

    public Markup Write() => Markup.Of(
        $"""
        <section class="summary" aria-labelledby="summary"><h2 id="summary" class="unseen">Summary</h2>
        {OperatorState()}{Counts()}{NoClustersNote()}{OmittedClustersNote()}</section>

        """);

    /// <summary>Renders the status page's line about this operator process: whether it has won the leader election,
    /// which namespaces it watches, its default kv-node version, and any problem with its health.</summary>
    private Markup OperatorState()
    {
        string role = data.Leads ? "This operator is the leader" : "This operator is on standby";
        string where = data.Namespaces.Count == 0
            ? "all namespaces"
            : $"the namespaces {string.Join(", ", data.Namespaces)}";
        Markup problem = data.Problem is { } text
            ? Markup.Of($"""<p class="note no">{StatusIcons.Bad}This operator is unhealthy: {text}</p>""")
            : Markup.Empty;
        return Markup.Of(
            $"""
            <p class="process">{role}. It watches {where}. Default node version: {data.DefaultVersion}.</p>{problem}
            """);
    }

    /// <summary>Renders the status page's totals: the number of clusters, of those with problems and of serving
    /// members, and a badge with the number of clusters in each state. Renders nothing without clusters.</summary>
    private Markup Counts()
    {
        if (data.Clusters.Count == 0)
            return Markup.Empty;
        var counts = data.Clusters.CountBy(ClusterStates.Of).ToDictionary();
        IEnumerable<Markup> lines = States.Where(counts.ContainsKey).Select(state => Markup.Of(
            $"""
            <li class="badge {ClusterStates.LookOf(state)}">{StatusIcons.Of(state)}<b>{counts[state]}</b>
            {ClusterStates.TextOf(state)}</li>

            """));
        int withProblems = counts.Where(each => ClusterStates.NeedsAttention(each.Key)).Sum(each => each.Value);
        int serving = data.Clusters.Sum(cluster => MembersOf(cluster).Count(member => member.Healthy == true));
        int members = data.Clusters.Sum(cluster => MembersOf(cluster).Count);
        string clusters = data.Clusters.Count == 1 ? "cluster" : "clusters";
        return Markup.Of(
            $"""
            <p>{data.Clusters.Count} {clusters}, {withProblems} with problems. {serving} of {members} members serve.</p>
            <ul class="counts">{lines}</ul>
            """);
    }

    /// <summary>Renders what the status page shows instead of an empty list of clusters: a note that the list is still
    /// loading, or a command that creates a first cluster. Renders nothing if there are clusters.</summary>
    private Markup NoClustersNote()
    {
        if (data.Clusters.Count > 0)
            return Markup.Empty;
        if (!data.AreCachesFilled)
        {
            return Markup.Of(
                $"""<p class="note">The operator is still loading the list of clusters.</p>""");
        }

        return Markup.Of(
            $"""
            <div class="empty"><h2>There are no clusters yet</h2>
            <p>To create one, run:</p>
            <pre id="first" tabindex="0"><code>{FirstCluster}</code></pre>
            <p>The new cluster appears here automatically.</p></div>
            """);
    }

    /// <summary>Renders a note that says how many clusters the status page leaves out because of its size limit, or
    /// nothing if all are shown.</summary>
    private Markup OmittedClustersNote()
    {
        int omitted = data.Clusters.Count - shown;
        return omitted == 0
            ? Markup.Empty
            : Markup.Of(
                $"""
                <p class="note">{omitted} more not shown; clusters with problems come first. To list all, run
                <code>kubectl get kvc -A</code>.</p>
                """);
    }

    private static IList<KvMemberStatus> MembersOf(V1KvCluster cluster) =>
        cluster.Status?.Phase == nameof(ProgressReason.Hibernated) ? [] : cluster.Status?.Members ?? [];
}
