using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Crashes the operator or fails its calls at every point of every operation. A new operator must finish the
/// operation without repeating any effect.</summary>
public sealed class CrashTests
{
    private const int Parts = 8;

    /// <summary>Points at which similar operators are known to fail, each with a scenario that reaches it.</summary>
    private static readonly (string Name, string Scenario, Func<Call, bool> IsIt)[] Points =
    [
        ("intent write", "5 to 3", call => StatusOf(call) is { } status &&
            status.Members!.Any(line => line.Phase == nameof(MemberPhase.Leaving))),
        ("serial bump", "1 to 3", call => StatusOf(call)?.NextMember == 2),
        ("clusterID latch", "create", call => StatusOf(call)?.ClusterId is not null),
        ("MemberAdd", "1 to 3", call => call.What == "add"),
        ("initialCluster write", "1 to 3", call => call.What == "create V1Pod" &&
            ((V1Pod)call.After!).GetAnnotation(Names.InitialCluster) is not null),
        ("pod create", "create", call => call.What == "create V1Pod"),
        ("PVC create", "create", call => call.What == "create V1PersistentVolumeClaim"),
        ("PVC mark", "create", call => call.What == "update V1PersistentVolumeClaim"),
        ("promote", "1 to 3", call => call.What == "promote"),
        ("MoveLeader", "roll", call => call.What == "move leader"),
        ("MemberRemove", "5 to 3", call => call.What == "remove"),
        ("pod delete", "roll", call => call.What == "delete V1Pod"),
        ("PVC delete", "5 to 3", call => call.What == "delete V1PersistentVolumeClaim"),
        ("PVC patch", "grow volumes", call => call.What == "update V1PersistentVolumeClaim"),
        ("Secret create", "create with TLS", call => call.What == "create V1Secret"),
        ("Secret update", "change of authority", call => call.What == "update V1Secret"),
        ("snapshot before an upgrade", "upgrade with a snapshot", call => call.What == "create V1KvSnapshot"),
        ("snapshot asked for", "upgrade with a snapshot", call =>
            StatusOf(call)?.UpgradeSnapshot?.Step == nameof(UpgradeSnapshotStep.Taking)),
        ("snapshot accepted", "upgrade with a snapshot", call =>
            StatusOf(call)?.UpgradeSnapshot?.Step == nameof(UpgradeSnapshotStep.Verified)),
        ("pod of another version", "upgrade with a snapshot", call => call.What == "create V1Pod"),
        ("restoring pod", "begin with a snapshot", IsRestoringPod),
        ("recovery begun", "recover from a survivor", call =>
            StatusOf(call)?.Recovery?.Step == nameof(RecoveryStep.Fencing)),
        ("pod ended", "recover from a survivor", call => call.What == "delete V1Pod"),
        ("survivor alone", "recover from a survivor", call =>
            StatusOf(call)?.Recovery?.Step == nameof(RecoveryStep.Restarting)),
        ("recovery over", "recover from a survivor", call => StatusOf(call)?.LastRecovery is not null),
        ("fenced PVC", "recover from a survivor", call => call.What == "update V1PersistentVolumeClaim" &&
            ((V1PersistentVolumeClaim)call.After!).GetAnnotation(Names.Fenced) is not null),
        ("forced pod", "recover from a survivor", call => call.What == "create V1Pod" &&
            ((V1Pod)call.After!).GetAnnotation(Names.Recovery) is not null),
        ("new member started", "recover from a snapshot", call =>
            StatusOf(call)?.Recovery?.Step == nameof(RecoveryStep.Seeding)),
        ("PVC put aside", "recover from a snapshot", call => call.What == "update V1PersistentVolumeClaim" &&
            ((V1PersistentVolumeClaim)call.After!).GetAnnotation(Names.Fenced) is not null),
        ("plan offered", "recover from a snapshot", call => call.After is V1KvRestore { Status.Plan: not null }),
        ("new cluster serves", "recover from a snapshot", call => StatusOf(call)?.Recovery?.NewClusterId is not null),
        ("restore prepared", "restore from the archive", call => call is { What: "create V1Job", After: V1Job job } &&
            job.Spec.Template.Spec!.Containers![0].Args!.Contains("restore")),
        ("healthy member stopped", "restore from the archive", call => call.What == "delete V1Pod"),
        ("record replaced", "restore from the archive", call =>
            StatusOf(call)?.Recovery?.Step == nameof(RecoveryStep.Ending)),
        ("cluster taken over", "adopt", call => StatusOf(call)?.ClusterId is not null),
        ("learner beside etcds", "adopt", call => call.What == "add"),
        ("vote beside etcds", "adopt", call => call.What == "promote"),
        ("leadership taken over", "finalize", call => call.What == "move leader"),
        ("etcd removed", "finalize", call => call.What == "remove"),
        ("adoption over", "finalize", call => StatusOf(call)?.Adoption?.AdoptedAt is not null),
        ("shortening written down", "defragment", call =>
            StatusOf(call)?.Members?.Any(line => line.DefragmentedAt is not null) == true),
        ("store shortened", "defragment", call => call.What == "defragment"),
        ("giving up written down", "make room", call => StatusOf(call)?.CompactedAt is not null),
        ("history given up", "make room", call => call.What == "compact"),
        ("full store shortened", "make room", call => call.What == "defragment"),
        ("alarm lifted", "make room", call => call.What == "disarm"),
        ("recovery step write", "lost status", call => StatusOf(call)?.ClusterId is not null),
        ("finalizer removal", "delete", call => call.What == "update V1KvCluster"),
    ];

    public static MatrixTheoryData<string, CallFault> PointsAndBlows { get; } =
        new([.. Points.Select(point => point.Name)],
            [.. Enum.GetValues<CallFault>().Where(fault => fault != CallFault.None)]);

    public static TheoryData<string> PointNames => [.. Points.Select(point => point.Name)];

    [Theory]
    [MemberData(nameof(PointsAndBlows))]
    public async Task A_change_completes_exactly_once_despite_a_fault_in_any_call(string point, CallFault fault)
    {
        (_, string scenario, Func<Call, bool> isIt) = Points.Single(each => each.Name == point);

        await RunAsync(Scenario.Named(scenario), isIt, fault, isCacheBehind: false, passes: 1);
    }

    /// <summary>Adds a redundant reconcile and a cache that is one event behind.</summary>
    [Theory]
    [MemberData(nameof(PointNames))]
    public async Task Extra_reconciles_and_a_stale_cache_repeat_no_action(string point)
    {
        (_, string scenario, Func<Call, bool> isIt) = Points.Single(each => each.Name == point);

        await RunAsync(Scenario.Named(scenario), isIt, CallFault.DiesAfter, isCacheBehind: true, passes: 2);
    }

    /// <summary>Each seed takes another eighth of the writes. Scenarios that begin alike start at different ones.
    /// </summary>
    [Theory]
    [Seeds(Parts, Few = 1)]
    public async Task The_operator_resumes_after_a_crash_following_any_write(int seed)
    {
        foreach ((int index, Scenario scenario) in Scenario.All.Index())
            await CrashAfterWritesAsync(scenario, first: 1 + ((seed + index) % Parts));
    }

    private static async Task CrashAfterWritesAsync(Scenario scenario, int first)
    {
        for (int number = first; number < 300; number += Parts)
        {
            using Harness harness = await scenario.PrepareAsync();
            harness.CallFaultInjector.Strike = CallFaultStrategies.AtWrite(number, CallFault.DiesAfter);

            await scenario.RunAsync(harness);

            if (harness.Deaths > 0)
                continue;
            Assert.True(number > 3, $"{scenario} writes too little.");
            return;
        }

        Assert.Fail($"{scenario} never ends.");
    }

    private static async Task RunAsync(
        Scenario scenario, Func<Call, bool> isIt, CallFault fault, bool isCacheBehind, int passes)
    {
        using Harness harness = await scenario.PrepareAsync(isCacheBehind);
        harness.Cache.Lag = 1;
        bool isHit = false;
        harness.CallFaultInjector.Strike = CallFaultStrategies.Once(call => isIt(call) && (isHit = true), fault);

        await scenario.RunAsync(harness, passes);

        Assert.True(isHit, "The point was not passed.");
    }

    private static bool IsRestoringPod(Call call) =>
        call is { What: "create V1Pod", After: V1Pod { Spec.InitContainers.Count: > 0 } };

    private static KvClusterStatus? StatusOf(Call call) =>
        call.What == "update status V1KvCluster" ? ((V1KvCluster)call.After!).Status : null;
}
