using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>A controller changes only the conditions that it owns.</summary>
[Quick]
public sealed class ConditionOwnershipTests
{
    [Fact]
    public async Task A_cluster_keeps_a_foreign_condition_while_its_own_change()
    {
        using var harness = new Harness();
        await harness.SettleAsync();
        harness.Change(cluster => cluster.Status.Conditions!.Insert(0, Foreign()));

        harness.Change(cluster => cluster.Spec.Replicas = 5);
        await harness.SettleAsync();

        IList<V1Condition> conditions = harness.Cluster!.Status.Conditions!;
        Assert.Equal(5, harness.Cluster.Status.ReadyReplicas);
        Assert.Equal(("Audited", "Passed"), (conditions[0].Type, conditions[0].Reason));
        Assert.Distinct(conditions.Select(each => each.Type));
    }

    [Fact]
    public void A_snapshot_keeps_a_foreign_condition_and_does_not_read_it_as_its_own()
    {
        var snapshot = new V1KvSnapshot { Metadata = new(), Status = new() { Conditions = [Foreign()] } };

        snapshot.Status = SnapshotReport.Make(snapshot, SnapshotReport.Failed, "JobFailed", "", DateTime.UnixEpoch);
        snapshot.Status = SnapshotReport.Make(snapshot, SnapshotReport.Done, "Verified", "", DateTime.UnixEpoch);

        Assert.Equal(["Audited", "Ready"], snapshot.Status.Conditions!.Select(each => each.Type));
        Assert.Equal("Verified", SnapshotReport.ReasonOf(snapshot));
    }

    private static V1Condition Foreign() => new() { Type = "Audited", Status = "True", Reason = "Passed" };
}
