using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

/// <summary>A promoted cluster's archiver must log in while the seal still forbids changes to users.</summary>
[Quick]
public sealed class PromotedLoginTests
{
    [Theory]
    [InlineData(true, "demo-snapshot-login")]
    [InlineData(null, null)]
    public void A_promotion_gets_the_archivers_login_if_the_operator_manages_it(bool? hasAuth, string? secret)
    {
        var cluster = new V1KvCluster { Metadata = new() { Name = "demo", Uid = "1" } };
        cluster.Spec.Auth = new AuthSpec { Enabled = hasAuth };
        cluster.Spec.Archive = new ArchiveSpec { Destination = SnapshotHarness.ToS3() };
        var layout = new ClusterLayout(cluster, new OperatorDefaults());
        V1Pod pod = MemberPod.Build(layout, "demo-0", PodStart.Succeed, "", isServing: false);

        VolumePreparation.Promote(pod, layout, new RecoveryRecord("kvr/one", 1) { Member = "demo-0" });

        V1EnvVar? password =
            pod.Spec.InitContainers[0].Env.SingleOrDefault(each => each.Name == "KV_RESTORE_ARCHIVER_PASSWORD");
        Assert.Equal(secret, password?.ValueFrom.SecretKeyRef.Name);
    }
}
