using System.Text.RegularExpressions;

namespace Kv.Operator.Tests.Docs;

/// <summary>Generates the reference of metrics from their names and help texts in the source. A scrape would miss the
/// metrics that have no series until something goes wrong.</summary>
internal static partial class MetricReference
{
    public static string Write() =>
        $"""
        # Metrics

        `tests/tools/regenerate.sh` generates this page from the source. [Monitoring](../operate/monitoring.md) says how
        to collect the metrics.

        ## Members

        Members serve `/metrics` on port 2381. They have
        [etcd's metrics](../../tests/Kv.Node.Tests/Metrics/etcd-metrics.txt), and these:

        {TableOf("node/Kv.Server")}

        ## Archiver

        The archiver and a standby serve `/metrics` at the address in `--listen`.

        {TableOf("node/Kv.Backup", "node/Kv.Tools")}

        ## Operator

        The operator serves `/metrics` on port 8080. Each `kvcluster_*` series has the labels `namespace` and
        `kvcluster`. As Go operators do, it also exports `controller_runtime_*`, `workqueue_*`, `rest_client_*` and
        `leader_election_*`.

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
