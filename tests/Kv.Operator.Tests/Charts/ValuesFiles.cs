using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Tests.Programs;

namespace Kv.Operator.Tests.Charts;

/// <summary>The values files that come with the cluster's chart.</summary>
internal static class ValuesFiles
{
    public const string Production = "values-production.yaml";
    public const string ControlPlane = "values-control-plane.yaml";
    public const string Standby = "values-standby.yaml";

    /// <summary>A public key that the schema accepts.</summary>
    public static string Recipient { get; } = $"age1{new string('q', 58)}";

    /// <summary>A values file that fills in the empty values of the production file.</summary>
    public static string FilledIn { get; } = $$"""
        spec:
          snapshots:
            destination: { s3: { bucket: backups }, encryption: { recipients: [{{Recipient}}] } }
        """;

    /// <summary>Helm's flags for a file, with the values that a user must fill in.</summary>
    /// <param name="chart">The folder of the chart that has the file.</param>
    public static string[] FlagsFor(string chart, string file)
    {
        const string Set = "--set=spec.snapshots.destination";
        string[] required = file == Production
            ? [$"{Set}.s3.bucket=backups", $"{Set}.encryption.recipients={{{Recipient}}}"]
            : [];
        return ["--values", Path.Combine(chart, file), .. required];
    }

    public static async Task<V1KvCluster> RenderAsync(Helm helm, string file, params string[] flags)
    {
        JsonObject rendered = Assert.Single(
            await helm.RenderAsync(ChartFiles.Cluster, [.. FlagsFor(ChartFiles.Cluster, file), .. flags]));
        return KubernetesJson.Deserialize<V1KvCluster>(rendered.ToJsonString());
    }
}
