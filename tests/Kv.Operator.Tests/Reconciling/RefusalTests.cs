using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Neither API rejections nor responses from other clusters may cost a cluster a member.</summary>
[Quick]
public sealed class RefusalTests
{
    [Fact]
    public async Task A_quota_that_is_just_used_up_does_not_keep_members_from_being_restarted()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Api.Forbids = entity => entity is V1Pod && harness.Api.All<V1Pod>().Count >= 3
            ? "exceeded quota: pods, requested: pods=1, used: pods=3, limited: pods=3"
            : null;

        harness.Change(cluster => cluster.Spec.Image = "good:3.7.2");

        await harness.SettleAsync();
    }

    [Fact]
    public async Task A_member_that_would_need_more_than_a_quota_has_is_left_running()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Api.Forbids = entity => entity is V1Pod ? "exceeded quota: memory" : null;

        harness.Change(cluster => cluster.Spec.Resources = new V1ResourceRequirements
        {
            Limits = new Dictionary<string, ResourceQuantity> { ["memory"] = "64Gi" },
        });
        for (int step = 0; step < 30; step++)
            await harness.StepAsync();

        Assert.Equal(3, harness.Api.All<V1Pod>().Count);
        AssertDegraded(harness, "NotAllowed");
    }

    [Fact]
    public async Task A_restart_that_the_API_did_not_allow_does_not_count_as_one()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Kubelet.Problems["demo-1"] = PodProblem.OutOfMemory;
        harness.Api.MarkDeleted<V1Pod>("demo-1");
        await harness.StepUntilAsync(() => harness.Api.All<V1Pod>().Count == 3 && !harness.Members.IsUp("demo-1"));
        harness.Api.Forbids = entity => entity is V1Pod ? "denied by a policy" : null;

        for (int step = 0; step < 1000; step++)
            await harness.StepAsync();

        KvMemberStatus member = harness.Cluster!.Status.Members!.Single(line => line.Name == "demo-1");
        Assert.Equal(nameof(MemberPhase.Ready), member.Phase);
        Assert.Null(member.Restarts);
        AssertDegraded(harness, "NotAllowed");
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_rejected_Service_does_not_block_member_repair(bool isFault)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        if (isFault)
        {
            harness.CallFaultInjector.Strike = call =>
                call.What == "apply V1Service" ? CallFault.ServerFault : CallFault.None;
        }
        else
        {
            harness.CallFaultInjector.Forbid = call => call.What == "apply V1Service";
        }

        harness.Change(cluster =>
            cluster.Spec.ClientService = new ClientServiceSpec { Type = ServiceKind.LoadBalancer });

        harness.Api.MarkDeleted<V1Pod>("demo-1");
        for (int step = 0; step < 20; step++)
            await harness.StepAsync();

        Assert.True(harness.Members.IsUp("demo-1"), harness.Tell());
        AssertDegraded(harness, "NotAllowed");
        harness.CallFaultInjector.Strike = null;
        harness.CallFaultInjector.Forbid = null;
        await harness.SettleAsync();
    }

    [Fact]
    public async Task Volumes_that_may_not_grow_do_not_hold_up_an_upgrade()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.CallFaultInjector.Forbid = call => call.What == "update V1PersistentVolumeClaim";

        harness.Change(cluster =>
        {
            cluster.Spec.Storage.Size = "20Gi";
            cluster.Spec.Snapshots = Disasters.Nightly();
            cluster.Spec.Image = "good:3.7.2";
        });
        await harness.StepUntilAsync(() =>
            harness.Api.All<V1Pod>().All(pod => pod.Spec.Containers![0].Image == "good:3.7.2"));
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Phase == "Blocked");

        AssertDegraded(harness, "NotAllowed");
        harness.CallFaultInjector.Forbid = null;
        await harness.SettleAsync();
    }

    /// <summary>The IP address of a pod on a lost node may be reassigned to another cluster's pod.</summary>
    [Fact]
    public async Task Responses_from_a_member_of_another_cluster_are_ignored()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Members.Impostors["demo-1"] = new MemberReport(
            new ObservedMemberStatus("demo-1", Id: 9, ClusterId: 0xbad) { LeaderId = 9, Term = 99, ServesReads = true },
            [new MemberListItem(9, "other-0", "http://other-0.other-peers.default.svc.cluster.local:2380", false)],
            HasAlarms: false);

        for (int step = 0; step < 30; step++)
            await harness.StepAsync();

        Assert.Equal(3, harness.Members.VoterCount);
        Assert.All(harness.Cluster!.Status.Members!, line => Assert.Equal(nameof(MemberPhase.Ready), line.Phase));
    }

    [Fact]
    public async Task Members_of_a_cluster_that_is_deleted_are_not_asked()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        bool wasAsked = false;
        harness.CallFaultInjector.Strike = call =>
        {
            wasAsked |= call.What == "ask";
            return CallFault.None;
        };

        harness.Api.MarkDeleted<V1KvCluster>("demo");
        await harness.StepUntilAsync(() => harness.Cluster is null);

        Assert.False(wasAsked);
    }

    private static void AssertDegraded(Harness harness, string reason)
    {
        V1Condition condition = harness.Cluster!.Status.Conditions!.Single(each => each.Type == "Degraded");
        Assert.Equal(("True", reason), (condition.Status, condition.Reason));
    }
}
