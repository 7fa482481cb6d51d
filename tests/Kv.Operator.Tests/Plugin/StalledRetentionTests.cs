using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

[Quick]
public sealed class StalledRetentionTests
{
    [Theory]
    [InlineData("Archiving", 0)]
    [InlineData("RetentionStalled", 1)]
    public void The_plugin_warns_of_a_stalled_retention_and_still_trusts_the_backups(string reason, int warnings)
    {
        var cluster = new ClusterView(JsonNode.Parse($$"""
            { "metadata": { "name": "demo", "namespace": "prod" }, "spec": {}, "status": { "phase": "Running",
              "conditions": [{ "type": "ArchiveReady", "status": "True", "reason": "{{reason}}" }] } }
            """)!);

        IReadOnlyList<Problem> problems = Diagnosis.Of(cluster, new MemberPods(cluster, null), default);

        Assert.Equal(warnings, problems.Count);
        Assert.DoesNotContain(problems, each => each.IsSerious);
        Assert.False(Diagnosis.HasBackupWarning(cluster));
    }
}
