using k8s.Models;
using Kv.Operator.Api;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class ResumeTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reapplied_cluster_resumes_with_its_members_and_keeps_former_volumes(bool isOfOldOperator)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Storage.Retention.WhenScaled = VolumeRetention.Retain);
        harness.Api.MarkDeleted<V1PersistentVolumeClaim>("data-demo-0");
        foreach (int replicas in new[] { 5, 3 })
        {
            harness.Change(cluster => cluster.Spec.Replicas = replicas);
            await harness.SettleAsync();
        }

        ulong[] members = [.. harness.Members.Members.Select(line => line.Id)];
        await harness.DeleteAsync();
        string[] claims = ClaimsOf(harness);
        foreach (string name in isOfOldOperator ? claims : [])
        {
            Annotate(harness, name, Names.Voters, null);
            Annotate(harness, name, Names.Removed, null);
        }

        harness.Apply(new KvClusterSpec());
        await harness.SettleAsync();

        Assert.Equal(members, harness.Members.Members.Select(line => line.Id));
        Assert.Equal(claims, ClaimsOf(harness));
    }

    [Fact]
    public async Task A_cluster_that_an_old_operator_left_stuck_in_forming_resumes()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        await harness.DeleteAsync();

        harness.Apply(new KvClusterSpec());
        var seed = new KvMemberStatus { Name = "demo-0", Phase = "Joining", Seed = true };
        harness.Change(cluster => cluster.Status = new KvClusterStatus { NextMember = 1, Members = [seed] });
        await harness.SettleAsync();

        Assert.True(harness.Members.IsVoter("demo-0"));
    }

    [Fact]
    public async Task Starting_empty_skips_used_serials_and_a_later_resume_needs_a_cluster_ID()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        await harness.DeleteAsync();
        harness.Members.Abandon();
        harness.Apply(new KvClusterSpec { Storage = { ResumeFrom = "None" } });
        await harness.SettleAsync();
        await harness.DeleteAsync();

        harness.Apply(new KvClusterSpec { Storage = { Retention = { WhenDeleted = VolumeRetention.Delete } } });
        await ChooseAsync(harness, "\"c2\" to resume from the volumes of demo-3, demo-4, demo-5", "c2");
        await harness.SettleAsync();
        await harness.DeleteAsync();

        Assert.Equal(["data-demo-0", "data-demo-1", "data-demo-2"], ClaimsOf(harness));
    }

    [Fact]
    public async Task A_minority_of_volumes_is_used_only_on_request()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        await harness.DeleteAsync();
        harness.Api.Remove<V1PersistentVolumeClaim>("data-demo-0");
        harness.Api.Remove<V1PersistentVolumeClaim>("data-demo-2");

        harness.Apply(new KvClusterSpec { Replicas = 1 });
        await ChooseAsync(harness, "only 1 of 3", "c1");
        await harness.RunAsync(minutes: 2);

        // The real readiness probe fails without a quorum; the simulated one does not.
        harness.Api.Change<V1Pod>("demo-1", pod => pod.Status.Conditions = []);
        harness.Kubelet.Frozen.Add("demo-1");
        Disasters.Recover(harness, "demo-1");
        await harness.StepUntilAsync(() => harness.Cluster!.Status.Recovery is not null);
        harness.Kubelet.Frozen.Clear();
        await harness.SettleAsync();

        Assert.True(harness.Members.IsVoter("demo-1"));
    }

    [Fact]
    public async Task A_snapshot_in_the_spec_does_not_silently_win_over_old_volumes()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        await harness.DeleteAsync();

        harness.Apply(new KvClusterSpec { Bootstrap = Disasters.Begin("daily") });
        await ChooseAsync(harness, "spec.bootstrap", "c1");
        await harness.SettleAsync();
    }

    [Fact]
    public async Task Volumes_fenced_by_a_recovery_are_not_resumed()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        Disasters.LoseQuorum(harness);
        Disasters.Recover(harness, "demo-0");
        await harness.SettleAsync();
        await harness.DeleteAsync();

        harness.Apply(new KvClusterSpec());
        await harness.SettleAsync();

        Assert.Null(harness.ClaimOf("demo-2")!.GetAnnotation(Names.Resumed));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_volume_of_another_cluster_ID_is_never_deleted(bool isClusterDeleted)
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Spec.Storage.Retention.WhenDeleted = VolumeRetention.Delete);

        Annotate(harness, "data-demo-1", Names.InitializedFor, "c0");
        await (isClusterDeleted ? harness.DeleteAsync() : harness.SettleAsync());

        Assert.Equal("true", harness.ClaimOf("demo-1")?.GetLabel(Names.Retained));
    }

    private static async Task ChooseAsync(Harness harness, string expected, string choice)
    {
        await harness.RunAsync(minutes: 2);
        Assert.Empty(harness.Api.All<V1Pod>());
        Assert.Contains(expected, harness.Cluster!.Status.Message, StringComparison.Ordinal);
        harness.Change(cluster => cluster.Spec.Storage.ResumeFrom = choice);
    }

    private static string[] ClaimsOf(Harness harness) =>
        [.. harness.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Name())];

    private static void Annotate(Harness harness, string name, string key, string? value) =>
        harness.Api.Change<V1PersistentVolumeClaim>(name, claim => claim.SetAnnotation(key, value));
}
