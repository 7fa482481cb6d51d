using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>What happens at both sites after a promotion has begun.</summary>
[Quick]
public sealed class SourceStopTests
{
    [Fact]
    public async Task The_new_site_takes_no_writes_on_one_volume_unless_its_spec_says_so()
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        pair.Standby.Change(cluster => cluster.Spec.Standby!.LeaseWaitSeconds = 90);
        pair.Standby.Kubelet.Problems["demo-1"] = PodProblem.Unschedulable;
        await pair.AskAsync(PromotionMode.Switchover);
        pair.Seal();
        await pair.UntilAsync(() => pair.IsPromoted);
        await pair.StepAsync(20);

        Assert.Equal(RestorePhase.Switching, pair.Restore.Status.Phase);
        Assert.Single(pair.Standby.Members.SealIds);
        Assert.Contains(pair.Standby.Cluster!.Status.Problems!, each => each.Reason == "Sealed");
        Assert.True(new ClusterLayout(pair.Standby.Cluster, new OperatorDefaults()).AwaitsSecondMember);
        Assert.False(new ClusterLayout(pair.Source.Cluster!, new OperatorDefaults()).AwaitsSecondMember);
        V1Container promote =
            pair.Standby.Api.All<V1Pod>().Single(pod => pod.Name() == "demo-0").Spec.InitContainers[0];
        Assert.Contains(promote.Env, each => each is { Name: "KV_PROMOTE_LEASE_WAIT", Value: "90s" });
        Assert.Contains("wait 90 s", pair.Restore.Status.Plan!.Summary, Ordinal);

        pair.Standby.Change(cluster => cluster.Spec.Replicas = 1);
        await pair.UntilAsync(() => pair.Restore.Status.Phase == RestorePhase.Done);
        await pair.StepAsync(10);
        Assert.Empty(pair.Standby.Members.SealIds);
        Assert.Null(pair.Standby.Cluster.Status.Seal?.Step);
    }

    [Fact]
    public async Task A_replaced_source_with_a_member_down_seals_itself_archives_its_last_writes_and_stops()
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        pair.Source.Members.Silent.Add("demo-2");
        pair.Source.Site!.IsArchiverStuck = true;
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => pair.Source.Archive!.IsReplaced);

        await pair.StepAsync(3);
        Assert.True(pair.IsSealed);
        await pair.StepAsync(15);
        Assert.True(pair.Source.Members.Serves());

        pair.Source.Site.IsArchiverStuck = false;
        await pair.StepAsync(15);
        Assert.Equal("Hibernated", pair.Source.Cluster!.Status.Phase);
        Assert.Equal("Replaced", SitePair.ReasonOf(pair.Source, "Degraded"));
        Assert.Null(pair.Source.Cluster.Spec.Hibernated);
    }

    [Fact]
    public async Task A_source_whose_archiver_cannot_write_stops_anyway_and_serves_again_only_by_force()
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Source.Site!.IsArchiverStuck = true;
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => pair.Source.Cluster!.Status.Phase == "Hibernated");

        pair.Source.Change(cluster => cluster.Status = new KvClusterStatus());
        await pair.StepAsync(5);
        await pair.UntilAsync(() => pair.Source.Cluster!.Status.Phase == "Hibernated");
        Assert.True(pair.IsSealed);

        pair.Annotate(Names.Unseal, $"force-{pair.Source.Cluster!.Status.Seal!.Id}");
        await pair.UntilAsync(() => !pair.IsSealed);
        await pair.StepAsync(20);
        Assert.False(pair.IsSealed);
        Assert.Contains("still takes writes", SitePair.MessageOf(pair.Source, "Degraded"), Ordinal);
    }

    [Fact]
    public async Task A_source_that_returns_with_its_bucket_is_sealed_within_a_minute()
    {
        using SitePair pair = await SitePair.StartAsync();
        SnapshotHarness jobs = pair.Standby.Archive!.Jobs;
        jobs.DoJobsFail = true;
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, "SourceNotified") == "JobFailed");
        await pair.StepAsync(20);
        Assert.Equal("JobFailed", SitePair.ReasonOf(pair.Standby, "SourceNotified"));

        jobs.DoJobsFail = false;
        await pair.StepAsync(15); // 30 seconds

        Assert.Equal("Marked", SitePair.ReasonOf(pair.Standby, "SourceNotified"));
        Assert.True(pair.IsSealed);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task The_source_is_marked_although_the_new_site_has_lost_its_status(bool isDeleted)
    {
        using SitePair pair = await SitePair.StartAsync();
        SnapshotHarness jobs = pair.Standby.Archive!.Jobs;
        jobs.DoJobsFail = true;
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, "SourceNotified") == "JobFailed");

        if (isDeleted)
        {
            KvClusterSpec spec = pair.Standby.Api.CopyOf(pair.Standby.Cluster!).Spec;
            spec.Storage.ResumeFrom = pair.Standby.Cluster!.Status.ClusterId;
            await pair.Standby.DeleteAsync();
            pair.Standby.Apply(spec);
        }
        else
        {
            pair.Standby.Change(cluster => cluster.Status = new KvClusterStatus());
        }

        jobs.Ran.Clear();
        jobs.DoJobsFail = false;
        await pair.UntilAsync(() => pair.IsSealed);

        await pair.StepAsync(5);
        Assert.Equal("Marked", SitePair.ReasonOf(pair.Standby, "SourceNotified"));
        Assert.Null(pair.Standby.ClaimOf("demo-0")!.GetAnnotation(Names.Replaces));
    }

    [Fact]
    public async Task A_drill_that_loses_its_status_leaves_the_source_alone()
    {
        using SitePair pair = await SitePair.StartAsync();
        await pair.AskAsync(PromotionMode.Drill);
        await pair.UntilAsync(() => pair.IsPromoted);

        pair.Standby.Change(cluster => cluster.Status = new KvClusterStatus());
        await pair.StepAsync(30);

        Assert.False(pair.Source.Archive!.IsReplaced);
    }

    [Theory]
    [InlineData(PromotionMode.Switchover)]
    [InlineData(PromotionMode.Forced)]
    public async Task A_promoted_cluster_takes_no_write_before_its_archive_begins_but_waits_only_briefly(
        PromotionMode mode)
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Archive!.Reports = _ => new ArchiverReport();
        await pair.AskAsync(mode);
        if (mode == PromotionMode.Switchover)
            pair.Seal();
        await pair.UntilAsync(() => pair.IsPromoted);

        await pair.StepAsync(5);
        Assert.Single(pair.Standby.Members.SealIds);
        Assert.Equal(RestorePhase.Switching, pair.Restore.Status.Phase);

        await pair.StepAsync(6);
        Assert.Empty(pair.Standby.Members.SealIds);
        Assert.Equal(RestorePhase.Done, pair.Restore.Status.Phase);
    }

    [Fact]
    public async Task The_mark_of_an_earlier_release_stops_nothing()
    {
        using Harness source = await WarnedSourceAsync();

        Assert.Empty(source.Members.SealIds);
        Assert.True(source.Members.Serves());
    }

    [Fact]
    public async Task A_source_that_serves_does_not_become_a_standby()
    {
        using SitePair pair = await SitePair.StartAsync();

        pair.Source.Change(cluster => cluster.Spec.Standby =
            new() { Destination = SnapshotHarness.ToS3(), SetAside = cluster.Status.ClusterId });
        await pair.StepAsync(20);

        Assert.True(pair.Source.IsInDesiredState());
    }

    [Fact]
    public async Task Two_round_trips_keep_all_volumes_and_each_life_has_its_own_archive()
    {
        using SitePair pair = await SitePair.StartAsync();
        Harness east = pair.Source;
        List<string> owners = [];
        for (int trip = 0; trip < 4; trip++)
        {
            V1Pod archiver = pair.Source.Api.All<V1Pod>().Single(pod => pod.GetLabel(ArchiverPod.Label) is not null);
            if (pair.Source == east)
                owners.Add(archiver.Spec.Containers[0].Args.Single(each => each.StartsWith("--owner", Ordinal)));
            await pair.SwitchAsync();
            await pair.TurnAroundAsync();
            Assert.DoesNotContain(pair.Standby.Api.All<V1Pod>(), pod => pod.GetLabel(ArchiverPod.Label) is not null);
            pair.Standby.Change(cluster => cluster.Status = new KvClusterStatus());
            await pair.UntilReadyAsync();
        }

        Assert.Distinct(owners);
        Assert.Equal(["data-demo-1", "data-demo-0"], east.Cluster!.Status.OldVolumes!.Select(each => each.Name));
    }

    [Fact]
    public async Task A_return_to_the_old_volumes_warns_of_a_second_writer()
    {
        using Harness former = await FormerSourceAsync();

        former.Restores.Ask("back", new RestoreOrigin { OldVolumes = new() });
        await former.StepUntilAsync(() => former.Restores["back"].Status.Phase >= RestorePhase.AwaitingConfirmation);

        Assert.Contains("second writer", former.Restores["back"].Status.Message, Ordinal);
    }

    internal static async Task<Harness> WarnedSourceAsync()
    {
        SitePair pair = await SitePair.StartAsync(prepare: sites => sites.Standby.Site!.DoMarksOnlyWarn = true);
        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Source, "Degraded") == "Replaced");
        await pair.StepAsync(70);
        return pair.Source;
    }

    internal static async Task<Harness> FormerSourceAsync()
    {
        SitePair pair = await SitePair.StartAsync();
        await pair.SwitchAsync();
        await pair.TurnAroundAsync();
        return pair.Standby;
    }
}
