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

    public static async Task<V1KvCluster> RenderAsync(Helm helm, string file, params string[] flags)
    {
        const string Set = "--set=spec.snapshots.destination";
        string[] required = file == Production
            ? [$"{Set}.s3.bucket=backups", $"{Set}.encryption.recipients={{age1{new string('q', 58)}}}"]
            : [];
        JsonObject rendered = Assert.Single(await helm.RenderAsync(
            ChartFiles.Cluster, ["--values", Path.Combine(ChartFiles.Cluster, file), .. required, .. flags]));
        return KubernetesJson.Deserialize<V1KvCluster>(rendered.ToJsonString());
    }
}
