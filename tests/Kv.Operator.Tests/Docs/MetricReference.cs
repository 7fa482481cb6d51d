using System.Text.RegularExpressions;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the reference of metrics from their names and help texts in the source. A scrape would miss the
/// metrics that have no series until something goes wrong.</summary>
internal static partial class MetricReference
{
    public static string Write() =>
        $"""
        # Metrics

        This page lists the Prometheus metrics of the members, the archiver and the operator.
        [Monitoring](../operate/monitoring.md) says how to collect them. The script `tests/tools/regenerate.sh`
        generates the page from the source.

        ## Members

        Each member of a cluster serves `/metrics` on port 2381. A member exports
        [etcd's metrics](../../tests/Kv.Node.Tests/Metrics/etcd-metrics.txt), and the following ones in addition:

        {TableOf("node/Kv.Server")}

        ## Archiver

        The archiver continuously copies a cluster's writes to a [backup archive](../backup/archive.md), and a
        [standby](../backup/two-sites.md) replays that archive at another site. Both serve `/metrics` at the address in
        their flag `--listen`.

        {TableOf("node/Kv.Backup", "node/Kv.Tools")}

        ## Operator

        The operator serves `/metrics` on port 8080. Each `kvcluster_*` series describes one cluster, which its labels
        `namespace` and `kvcluster` identify. Besides the metrics in the table, the operator exports those that
        operators written in Go have: `controller_runtime_*`, `workqueue_*`, `rest_client_*` and `leader_election_*`.

        {TableOf("operator/Kv.Operator", "operator/Kv.Kubernetes")}

        """;

    private static string TableOf(params string[] projects)
    {
        IEnumerable<string> rows = projects.SelectMany(ApiReferenceTests.SourcesIn)
            .SelectMany(source => NameAndHelp().Matches(source))
            .Select(metric => $"| `{metric.Groups["name"]}` | {metric.Groups["help"]} |").Order(StringComparer.Ordinal);
        return string.Join('\n', ["| Metric | Meaning |", "|---|---|", .. rows]);
    }

    // The help text is the first sentence in quotes after the name.
    [GeneratedRegex(@"(?s)""(?<name>(?:kv|kvcluster)_[a-z_]+)"",.*?""(?<help>[A-Z1][^""\n]* [^""\n]*\.)""")]
    private static partial Regex NameAndHelp();
}
