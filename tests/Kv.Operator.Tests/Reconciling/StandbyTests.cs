using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Plugin;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class StandbyTests
{
    [Fact]
    public async Task No_change_of_the_spec_promotes_and_a_recreated_standby_keeps_its_volume()
    {
        using SitePair pair = await SitePair.StartAsync();
        KvClusterSpec spec = KubernetesJson.Clone(pair.Standby.Cluster!.Spec);
        string screen = PluginTests.StatusOf(pair.Standby.Cluster, pair.Standby.Clock.GetUtcNow());
        Assert.DoesNotContain("Fault", screen, Ordinal);

        pair.Standby.Change(cluster => (cluster.Spec.Standby, cluster.Status) = (null, new KvClusterStatus()));
        await pair.StepAsync(10);
        Assert.Equal("Standby", pair.Standby.Cluster.Status.Phase);
        await pair.Standby.DeleteAsync();
        pair.Standby.Apply(spec);
        await pair.UntilReadyAsync();

        Assert.Equal("demo-standby", Assert.Single(pair.Standby.Api.All<V1Pod>()).Name());
        Assert.Equal(1, pair.Standby.Invariants.CreatedOf<V1PersistentVolumeClaim>());
    }

    [Fact]
    public async Task A_promoted_cluster_resumes_only_on_request_and_the_way_back_keeps_the_volumes()
    {
        using SitePair pair = await SitePair.StartAsync();
        await pair.SwitchAsync();
        V1KvCluster promoted = KubernetesJson.Clone(pair.Standby.Cluster!);

        await pair.Standby.DeleteAsync();
        pair.Source.Clock.Advance(pair.Standby.Clock.GetUtcNow() - pair.Source.Clock.GetUtcNow());
        pair.Standby.Apply(promoted.Spec);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, "Ready") == "ResumeUncertain");
        pair.Standby.Change(cluster => cluster.Spec.Storage.ResumeFrom = promoted.Status.ClusterId);
        await pair.UntilAsync(pair.Standby.IsInDesiredState);
        await pair.RecreateAsStandbyAsync();

        Assert.Equal(promoted.Status.ClusterId, pair.Source.Cluster!.Status.ClusterId);
        Assert.Equal("data-demo-0", Assert.Single(pair.Standby.Cluster!.Status.OldVolumes!).Name);
    }

    [Theory]
    [InlineData(PromotionMode.Forced, "will be lost", "Replaced")]
    [InlineData(PromotionMode.Drill, "leaves the source alone", "AllMembersServe")]
    public async Task A_promotion_without_a_seal_raises_the_revision(PromotionMode mode, string plan, string source)
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Site!.Reports = status => status with { State = StandbyState.SourceSilent };
        await pair.AskAsync(PromotionMode.Switchover);
        Assert.Equal(RestorePhase.Refused, pair.Restore.Status.Phase);

        await pair.AskAsync(mode);
        await pair.UntilAsync(pair.Standby.IsInDesiredState);
        await pair.StepAsync(5);

        Assert.Contains(plan, pair.Restore.Status.Plan!.Summary, Ordinal);
        Assert.True(pair.Standby.Members.Revision > pair.Source.Members.Revision + 1_000_000);
        Assert.Equal(source, SitePair.ReasonOf(pair.Source, "Degraded"));
        await pair.AskAsync(mode);
        Assert.Equal(RestorePhase.Refused, pair.Restore.Status.Phase);
    }

    [Fact]
    public async Task Only_its_key_lifts_a_seal_and_an_old_request_does_not_set_it_again()
    {
        using SitePair pair = await SitePair.StartAsync();
        await pair.AskAsync(PromotionMode.Switchover, confirms: false);
        pair.Seal();
        await pair.UntilAsync(() => pair.IsSealed);

        pair.Source.Members.Silent.Add("demo-0");
        pair.Source.Change(cluster => cluster.Status = new KvClusterStatus());
        await pair.StepAsync(5);
        pair.Source.Members.Silent.Clear();
        pair.Annotate(Names.Seal, null);
        pair.Annotate(Names.Unseal, pair.Source.Members.SealIds.Min);
        await pair.StepAsync(5);
        pair.Source.Restores.Ask("back", SimulatedRestores.Daily);
        await pair.StepAsync(2);
        Assert.True(pair.IsSealed && !pair.IsPromoted);
        Assert.Contains("is sealed", pair.Source.Restores["back"].Status.Message, Ordinal);

        pair.CallOff();
        await pair.StepAsync();
        pair.Annotate(Names.Unseal, pair.Restore.Status.UnsealKey);
        await pair.UntilAsync(() => !pair.IsSealed);
        pair.Annotate(Names.Unseal, null);
        pair.Seal();
        await pair.StepAsync(5);
        Assert.False(pair.IsSealed || pair.IsPromoted);
    }

    [Fact]
    public async Task A_sealed_source_keeps_its_image_and_after_a_forced_promotion_also_its_seal()
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Site!.DoMarksOnlyWarn = true;
        await pair.AskAsync(PromotionMode.Switchover, confirms: false);
        pair.Seal();
        await pair.UntilAsync(() => pair.IsSealed);
        pair.CallOff();
        await pair.StepAsync();
        string key = pair.Restore.Status.UnsealKey!;
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Source, "Degraded") == "Replaced");

        pair.Annotate(Names.Unseal, key);
        Disasters.ForceImage(pair.Source, "kv-node:10.3.0");
        await pair.StepAsync(20);

        Assert.True(pair.IsSealed);
        V1Pod member = pair.Source.Api.All<V1Pod>().Single(pod => pod.Name() == "demo-0");
        Assert.NotEqual("kv-node:10.3.0", member.Spec.Containers[0].Image);
    }

    [Fact]
    public async Task A_promotion_that_cannot_start_takes_more_space_and_ends_with_its_volume()
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Kubelet.Problems["demo-0"] = PodProblem.Unschedulable;
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => pair.Standby.Cluster!.Status.Recovery?.Step == "Seeding");

        pair.Standby.Change(cluster => cluster.Spec.Storage.Size = "40Gi");
        await pair.StepAsync(3);
        V1PersistentVolumeClaim claim = Assert.Single(pair.Standby.Api.All<V1PersistentVolumeClaim>());
        Assert.Equal("40Gi", $"{claim.Spec.Resources.Requests["storage"]}");
        pair.Standby.Api.MarkDeleted<V1PersistentVolumeClaim>(claim.Name());

        await pair.UntilAsync(() => pair.Restore.Status.Phase == RestorePhase.Failed);
        await pair.UntilAsync(() => pair.Standby.Api.All<V1Pod>().Any(pod => pod.Name() == "demo-standby"));
    }

    [Fact]
    public async Task The_first_member_gets_the_image_and_the_quota_to_which_the_standby_was_changed()
    {
        using SitePair pair = await SitePair.StartAsync();

        pair.Standby.Change(cluster => (cluster.Spec.Image, cluster.Spec.Storage.Size) = ("other:next", "40Gi"));
        await pair.StepAsync(6);

        KvClusterStatus status = pair.Standby.Cluster!.Status;
        Assert.Equal(("other:next", 30L << 30), (status.Image, status.DefaultQuota));
    }

    [Fact]
    public async Task A_committed_switchover_gives_no_key()
    {
        using SitePair pair = await SitePair.StartAsync();
        await pair.AskAsync(PromotionMode.Switchover);
        pair.Seal();
        await pair.UntilAsync(() => pair.Restore.Status.Phase == RestorePhase.Switching);

        pair.CallOff();
        await pair.UntilAsync(pair.Standby.IsInDesiredState);

        Assert.Equal((RestorePhase.Done, null), (pair.Restore.Status.Phase, pair.Restore.Status.UnsealKey));
    }

    [Theory]
    [InlineData("before 10.5.0")]
    [InlineData("no quorum")]
    public async Task A_seal_is_refused_while_a_member_cannot_be_sealed_or_most_are_down(string cause)
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        await pair.AskAsync(PromotionMode.Switchover);
        if (cause == "no quorum")
            pair.Source.Members.Silent.UnionWith(["demo-1", "demo-2"]);
        else
            pair.Source.Api.Change<V1Pod>("demo-2", pod => pod.Spec.Containers[0].Image = "kv-node:10.3.0");

        pair.Seal();
        await pair.StepAsync(3);

        Assert.Contains(cause, pair.Source.Cluster!.Status.Seal!.Message, Ordinal);
        Assert.False(pair.IsSealed);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task No_promotion_begins_that_would_lock_the_operator_out(bool isPodSilent)
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Site!.Reports = data => data with { IsAuthEnabled = true, LacksRoom = true };
        await pair.StepAsync();
        if (isPodSilent)
            pair.Standby.Site.Reports = _ => null;
        await pair.StepAsync();

        await pair.AskAsync(PromotionMode.Forced);

        Assert.Equal(RestorePhase.Refused, pair.Restore.Status.Phase);
        Assert.Contains("spec.auth.enabled", pair.Restore.Status.Message, Ordinal);
    }
}
