using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>The container that takes a cluster's data back raises the auth revision.</summary>
[Quick]
public sealed class TokenResetTests
{
    private static readonly DateTimeOffset Now = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData("copy", "detach")]
    [InlineData("survivor", "kv-node")]
    [InlineData("forced promotion", "restore")]
    [InlineData("switchover", null)]
    [InlineData("restart", null)]
    public void Only_a_start_that_may_lose_changes_ends_the_tokens(string start, string? container)
    {
        var cluster = new V1KvCluster { Metadata = new() { Name = "demo", Uid = "1" } };
        cluster.Spec.Auth = new AuthSpec { Jwt = new() { SecretName = "signing" } };
        var layout = new ClusterLayout(cluster, new OperatorDefaults());
        V1Pod pod = MemberPod.Build(layout, "demo-0", PodStart.Resume, "", isServing: false);
        var recovery = new RecoveryRecord("kvr/one", 1)
        {
            Member = "demo-0",
            Seal = start == "switchover" ? "e1" : null,
        };
        if (start == "copy")
            VolumePreparation.Detach(pod, layout, "demo-0", "copy");
        else if (start == "survivor")
            VolumePreparation.Keep(pod, recovery);
        else if (start != "restart")
            VolumePreparation.Promote(pod, layout, recovery);

        TokenReset.AddTo(pod, layout, recovery, Now);

        V1Container? raising = pod.Spec.Containers.Concat(pod.Spec.InitContainers ?? []).SingleOrDefault(each =>
            each.Env.Any(variable => (variable.Name, variable.Value) == (TokenReset.Variable, "31536000000000")));
        Assert.Equal(container, raising?.Name);
    }
}
