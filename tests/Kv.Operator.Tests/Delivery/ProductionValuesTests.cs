using System.Text.Json.Nodes;
using Kv.Operator.Hosting.CommandLine;
using Kv.Operator.Tests.Charts;
using Kv.Operator.Tests.Programs;
using Kv.Plugin.Clusters;
using Kv.Sandbox.Json;
using static System.StringComparison;

namespace Kv.Operator.Tests.Delivery;

public sealed class ProductionValuesTests : IDisposable
{
    private const string Bucket = "spec.snapshots.destination.s3.bucket=backups";

    private static readonly string Key =
        $"spec.snapshots.destination.encryption.recipients={{age1{new string('q', 58)}}}";

    private static readonly string Values = Path.Combine(ChartFiles.Cluster, "values-production.yaml");

    private readonly Helm _helm = new();

    [Fact]
    public async Task The_values_ask_for_a_bucket_and_a_key_and_then_lack_nothing()
    {
        string[] template = ["template", "demo", ChartFiles.Cluster, "--values", Values, "--set"];

        Assert.Contains("recipients", await _helm.FailAsync([.. template, Bucket]), Ordinal);
        Assert.Contains("bucket", await _helm.FailAsync([.. template, Key]), Ordinal);
        Assert.Empty(await GapsAsync());
    }

    [Theory]
    [InlineData("spec.replicas=2", "spec.replicas")]
    [InlineData("spec.scheduling.nodeSpread=Preferred", "nodeSpread")]
    [InlineData("spec.scheduling.affinity.nodeAffinity.any=thing", "nodeSpread")]
    [InlineData("spec.resources.requests.memory=2Gi", "memory request")]
    [InlineData("spec.resources.requests.memory=9.5Gi", "memory request")]
    [InlineData("spec.networkPolicy.enabled=false", "network policy")]
    [InlineData("spec.tls.client.allowPlainText=true", "client certificates")]
    [InlineData("spec.auth.enabled=false", "authentication")]
    [InlineData("spec.snapshots.suspend=true", "snapshot schedule")]
    [InlineData("spec.archive.destination.s3.bucket=other", "encrypted")]
    [InlineData("spec.deletionProtection=false", "deletion protection")]
    public async Task A_weakened_setting_is_the_only_gap(string change, string gap) =>
        Assert.Contains(gap, Assert.Single(await GapsAsync("--set", change)), Ordinal);

    [Fact]
    public async Task A_cluster_without_compaction_and_with_backups_on_a_volume_has_two_gaps()
    {
        ClusterView cluster = await RenderAsync();
        cluster.Spec!.AsObject().Remove("compaction");
        JsonObject destination = cluster.Spec["snapshots"]!["destination"]!.AsObject();
        destination.Remove("s3");
        destination["persistentVolumeClaim"] = new JsonObject { ["claimName"] = "backups" };

        Assert.Matches("^compaction [^|]*[|]backups in a bucket[^|]*$", string.Join('|', ProductionGaps.Of(cluster)));
    }

    [Theory]
    [InlineData("replicaCount=1", "Never", false)]
    [InlineData("image.pullPolicy=Never", "Never", false)]
    [InlineData("image.registry=example.org", "IfNotPresent", false)]
    [InlineData("image.registry=example.org,members.registry=example.org", "IfNotPresent", true)]
    [InlineData("image.repository=me/operator,members.repository=me/node", "IfNotPresent", true)]
    [InlineData("image.pullPolicy=IfNotPresent", "IfNotPresent", true)]
    public async Task An_unpublished_name_is_pulled_only_on_request(string values, string policy, bool doMembersPull)
    {
        JsonObject container = (await _helm.RenderAsync(ChartFiles.Operator, "--set", values))
            .Single(each => each.Text("kind") == "Deployment").Items("spec", "template", "spec", "containers").Single();

        Assert.Equal(policy, container.Text("imagePullPolicy"));
        Assert.Equal(
            doMembersPull, container.Items("env").All(each => each.Text("name") != "KV_OPERATOR_PULL_DEFAULT_IMAGE"));
    }

    [Fact]
    public async Task The_operator_reads_the_pull_secrets_that_the_chart_gives_it()
    {
        const string Secrets = "members.imagePullSecrets[0].name=one,members.imagePullSecrets[1].name=two";
        JsonObject container = (await _helm.RenderAsync(ChartFiles.Operator, "--set", Secrets))
            .Single(each => each.Text("kind") == "Deployment").Items("spec", "template", "spec", "containers").Single();

        var options = OperatorOptions.Parse(
            [], name => container.Items("env").FirstOrDefault(each => each.Text("name") == name).Text("value"), out _);

        Assert.Equal(["one", "two"], options.Defaults.ImagePullSecrets);
    }

    public void Dispose() => _helm.Dispose();

    private async Task<IEnumerable<string>> GapsAsync(params string[] flags) =>
        ProductionGaps.Of(await RenderAsync(flags));

    private async Task<ClusterView> RenderAsync(params string[] flags) => new(Assert.Single(
        await _helm.RenderAsync(ChartFiles.Cluster, ["--values", Values, "--set", Bucket, "--set", Key, .. flags])));
}
