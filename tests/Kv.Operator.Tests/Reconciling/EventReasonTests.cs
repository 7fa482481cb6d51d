using System.Runtime.CompilerServices;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Tests.Plugin;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

[Quick]
public sealed class EventReasonTests
{
    // Add to this list, but never change or remove a name: users filter and alert by them.
    private const string Published = """
        AcceptSnapshot AccessDenied AddLearner AdoptPod AdvanceHibernation AdvanceRecovery BackupsUnreadable
        BecomeStandby BeginRecovery CertManagerMissing Compact Corrupt CreatePod CreateVolume DataLost Defragment
        DeletePod DeleteVolume Disarm DropRequest DropSnapshot EarlierLife EndAdoption EndRecovery EnterPhase
        EtcdIsAnother EtcdMismatch EtcdUnreachable EtcdUnsupported EtcdUntrusted FenceVolume ForeignObject Forget
        ForgetCluster GrowVolume HibernationBlocked InspectVolume InvalidSpec Join LatchCluster LetGo LiftSeal
        MarkVolume MembersChanged MoveLeader NotAllowed Nothing OpenToClients Promote QuorumAtRisk QuorumLost Recall
        RecoveryFailed Remove Replaced RestartPod RestoreFailed ResumeUncertain ResumeVolume
        RetainVolume RolloutStalled Sealed SkipSnapshot StoreFull SwitchTls TakeCopy TakeInHand TakeLastSnapshot
        TakeSnapshot TlsChangeRefused UnexpectedMembers UnexpectedVersion UnsupportedVersion UpdatePeerUrl
        UpgradeSnapshotFailed UseVolume Wait
        """;

    [Fact]
    public async Task A_members_own_repair_is_one_event_and_stays_in_the_status_after_its_restart()
    {
        using var world = new Harness();
        await world.SettleAsync();
        var now = DateTimeOffset.FromUnixTimeSeconds(world.Clock.GetUtcNow().ToUnixTimeSeconds());

        world.Members.RepairedAt["demo-1"] = now;
        await world.RunAsync(minutes: 1);
        world.Members.RepairedAt.Clear();
        world.Api.Remove<k8s.Models.V1Pod>("demo-1");
        await world.SettleAsync();

        Assert.Single(world.Events, each => each.StartsWith("Warning MemberRepaired", StringComparison.Ordinal));
        Assert.Contains("demo-1 repaired", PluginTests.StatusOf(world.Cluster!, now), StringComparison.Ordinal);
        var cluster = world.Cluster!;
        cluster.Status!.Members![0].CheckedAt = now.UtcDateTime.AddHours(-3);
        Assert.Contains("ago; not yet on demo-1, demo-2", PluginTests.StatusOf(cluster, now), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Forming_three_members_records_only_the_decisions()
    {
        using var harness = new Harness();
        await harness.SettleAsync();

        Assert.Equal(
            ["Join", "LatchCluster", "Join", "AddLearner", "Promote", "Join", "AddLearner", "Promote"],
            harness.Events.Select(each => each.Split(' '))
                .Where(words => words[0] == "Normal").Select(words => words[1]));
    }

    [Fact]
    public void Every_action_and_obstacle_has_its_published_reason()
    {
        IEnumerable<ClusterAction> actions = typeof(ClusterAction).GetNestedTypes()
            .Where(type => type != typeof(ClusterAction.Blocked))
            .Select(type => (ClusterAction)RuntimeHelpers.GetUninitializedObject(type))
            .Concat(Enum.GetValues<BlockReason>().Select(obstacle => new ClusterAction.Blocked(obstacle, "")));

        Assert.Equal(Published.Split(' ', '\n'), actions.Select(EventReasons.Of).Order(StringComparer.Ordinal));
    }
}
