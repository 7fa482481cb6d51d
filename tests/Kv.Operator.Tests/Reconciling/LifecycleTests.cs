using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>People and tools change a cluster, its snapshots, claims and nodes, and the operator in random order while
/// a client writes. The first operator uses finalizers, as earlier versions did; its successors do not.</summary>
[Quick]
public sealed class LifecycleTests : IDisposable
{
    private readonly Harness _world = new();
    private readonly SnapshotHarness _backups;
    private readonly SimulatedKeys _keys;

    /// <summary>The keys of clusters that the user left behind to start empty, by cluster ID.</summary>
    private readonly Dictionary<string, int[]> _setAside = [];

    /// <summary>Files whose KvSnapshot was deleted on purpose, with the policy Delete.</summary>
    private readonly HashSet<string> _unwanted = [];

    /// <summary>The last state of each KvSnapshot that has ever existed, by its name.</summary>
    private readonly Dictionary<string, V1KvSnapshot> _snapshots = [];

    private bool _isInstalled = true;
    private string? _clusterId;

    public LifecycleTests()
    {
        _backups = new SnapshotHarness(_world);
        _keys = new SimulatedKeys(_world, _backups);
        _backups.AddSecret();
        WatchedDeletions.Define(_world.Api);
        _world.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        _world.Change(cluster => cluster.Spec.Repair = new RepairSpec { NodeTimeoutSeconds = 10 });
        _world.Change(cluster => cluster.Spec.AllowedSnapshotDestinations = [SnapshotHarness.ToS3()]);
    }

    [Theory]
    [Seeds(200, Few = 30)]
    public async Task Every_acknowledged_key_is_served_or_kept_where_the_status_says(int seed)
    {
        var random = new Random(seed);
        if (random.Next(3) > 0)
            Install();
        await UntilAsync(() => _keys.Acknowledged.Count > 0);
        for (int change = 0; change < 10; change++)
        {
            await (random.Next(8) == 0 ? RestoreObjectsAsync(random) : ChangeAsync(random, change));
            for (int steps = random.Next(12); steps > 0; steps--)
                await StepAsync();
        }

        await UntilAsync(_world.IsInDesiredState);
        Assert.All(_world.Cluster!.Status.Members!, member =>
            Assert.Equal(_keys.Acknowledged.ToArray(), _keys.OnVolumeOf(member.Name)));
        Assert.Empty(_backups.Written.Except(_unwanted).Except(_backups.Kept.Keys));
        if (_setAside.Count > 0)
            await FindSetAsideKeysAsync();
    }

    public void Dispose()
    {
        _backups.Dispose();
        _world.Dispose();
    }

    private async Task ChangeAsync(Random random, int change)
    {
        switch (random.Next(16))
        {
            case 0 or 1:
                _world.Change(cluster => cluster.Spec.Replicas = random.Next(1, 5));
                _world.Change(cluster => cluster.Spec.Storage.Retention.WhenScaled = (VolumeRetention)random.Next(2));
                break;
            case 2:
                _world.Change(cluster => cluster.Spec.Storage.Size = $"{2 + change}Gi");
                break;
            case 3:
                _world.Change(cluster => cluster.Spec.Image = $"good:3.7.{2 + change}");
                break;
            case 4:
                Install();
                break;
            case 5:
                await UninstallAsync();
                break;
            case 6:
                await DeleteDefinitionsAsync(random);
                break;
            case 7 or 8:
                _world.Apply(await DeleteClusterAsync(VolumeRetention.Retain));
                break;
            case 9 or 10 or 11 or 12:
                ChangeSnapshots(random, $"manual-{change}");
                break;
            case 13:
                await UntilAsync(_world.IsInDesiredState);
                await (random.Next(2) == 0 ? StartEmptyAsync() : RestoreAsync(random, $"final-{change}"));
                break;
            default:
                await UntilAsync(_world.IsInDesiredState);
                if (_world.Members.VoterCount >= 3)
                    await DamageAsync(random, SimulatedMembers.HostOf(_world.Members.Members[random.Next(3)]));
                break;
        }
    }

    /// <summary>A backup tool restores all objects without their UIDs, onto the same volumes or onto clones.</summary>
    private async Task RestoreObjectsAsync(Random random)
    {
        await UntilAsync(_world.IsInDesiredState);
        _world.Change(cluster => cluster.Spec.Storage.ResumeFrom = null);
        var tool = new SimulatedBackupTool(_world) { OnClaimRestored = _keys.OnClaimRestored };
        bool withStatus = random.Next(2) == 0;
        if (random.Next(2) == 0)
        {
            tool.RestoreInPlace(withStatus);
            return;
        }

        tool.RestoreCopy(withStatus);
        string? original = _clusterId;
        await UntilAsync(() => _clusterId != original && _world.IsInDesiredState());
    }

    private void ChangeSnapshots(Random random, string name)
    {
        V1KvSnapshot[] all = [.. _backups.Snapshots.Where(each => each.GetLabel(SnapshotNames.UpgradeLabel) is null)];
        switch (random.Next(all.Length == 0 ? 2 : 4))
        {
            case 0:
                AddSnapshot(name, (SnapshotDeletion)random.Next(2));
                break;
            case 1:
                // An upgrade that began without a destination continues without a snapshot.
                if (_world.Cluster!.Spec is { Image: not null, Snapshots: null })
                    _world.Change(cluster => cluster.Spec.Upgrade = new UpgradeSpec { SnapshotBefore = false });
                _world.Change(cluster => cluster.Spec.Snapshots = new SnapshotScheduleSpec
                {
                    Schedule = "* * * * *",
                    Immediate = true,
                    Destination = SnapshotHarness.ToS3(),
                    Retention = new() { KeepLast = 2 },
                });
                break;
            default:
                V1KvSnapshot chosen = all[random.Next(all.Length)];
                var policy = (SnapshotDeletion)random.Next(2);
                _world.Api.Change<V1KvSnapshot>(chosen.Name(), each => each.Spec.DeletionPolicy = policy);
                bool asksForFile = all.Length % 2 == 0;
                (asksForFile ? (Action<string>)_backups.DeleteWithFile : _backups.Delete)(chosen.Name());
                bool isBackup =
                    chosen.GetLabel(SnapshotNames.ScheduleLabel) is not null && SnapshotReport.IsGood(chosen);
                if (policy == SnapshotDeletion.Delete && (asksForFile || !isBackup))
                    _unwanted.Add(SnapshotStorage.Of(chosen).Url);
                break;
        }
    }

    private void AddSnapshot(string name, SnapshotDeletion policy) => _world.Api.Add(new V1KvSnapshot
    {
        Metadata = new() { Name = name, NamespaceProperty = "default" },
        Spec = new KvSnapshotSpec { Cluster = "demo", Destination = SnapshotHarness.ToS3(), DeletionPolicy = policy },
    });

    private async Task DamageAsync(Random random, string member)
    {
        switch (random.Next(5))
        {
            case 0:
                _world.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{member}");
                break;
            case 1:
                KvClusterSpec spec = await DeleteClusterAsync(VolumeRetention.Retain);
                _world.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{member}");
                _world.Apply(spec);
                break;
            case 2:
                _world.Kubelet.LoseNodeOf(member);
                _world.Api.MarkDeleted<V1Pod>(member);
                await UntilAsync(() => !_world.Members.IsVoter(member));
                _world.Kubelet.Frozen.Clear();
                break;
            case 3:
                await HoldAsync(member);
                break;
            default:
                _world.Kubelet.Problems[member] = PodProblem.OutOfMemory;
                DateTimeOffset end = _world.Clock.GetUtcNow().AddMinutes(1);
                await UntilAsync(() => _world.Clock.GetUtcNow() > end);
                Assert.True(_world.Members.IsVoter(member));
                _world.Kubelet.Problems.Clear();
                break;
        }
    }

    /// <summary>Keeps a new pod from starting for longer than every timeout.</summary>
    private async Task HoldAsync(string member)
    {
        _world.Kubelet.Problems[member] = PodProblem.NotStarting;
        _world.Api.MarkDeleted<V1Pod>(member);
        for (int step = 0; step < 12; step++)
        {
            await StepAsync();
            _world.Clock.Advance(TimeSpan.FromMinutes(5));
        }

        Assert.True(_world.Members.IsVoter(member), _world.Tell());
        _world.Kubelet.Problems.Clear();
    }

    private void Install()
    {
        _backups.StartWatching();
        _world.Deletions = _backups.Deletions!.Watch;
        _world.RestartOperator();
        _isInstalled = true;
    }

    /// <summary>The documentation says to upgrade an earlier operator before removing it.</summary>
    private async Task UpgradeAsync()
    {
        if (_world.Deletions is null)
            Install();
        bool IsFree() => !_world.Cluster!.HasFinalizer(Names.Finalizer) &&
            !_backups.Snapshots.Any(each => each.HasFinalizer(SnapshotNames.Finalizer));
        if (!IsFree())
            await UntilAsync(IsFree);
    }

    private async Task UninstallAsync()
    {
        await UpgradeAsync();
        _isInstalled = false;
    }

    private async Task DeleteDefinitionsAsync(Random random)
    {
        await (random.Next(2) == 0 ? UninstallAsync() : UpgradeAsync());
        _world.Clock.Advance(TimeSpan.FromSeconds(1));
        foreach (V1KvSnapshot snapshot in _backups.Snapshots)
            _backups.Delete(snapshot.Name());
        KvClusterSpec spec = await DeleteClusterAsync((VolumeRetention)random.Next(2));
        WatchedDeletions.Define(_world.Api);
        _world.Apply(spec);
    }

    /// <returns>The manifest, without the choice that the documentation says to remove.</returns>
    private async Task<KvClusterSpec> DeleteClusterAsync(VolumeRetention volumes)
    {
        _world.Change(cluster => cluster.Spec.Storage.Retention.WhenDeleted = volumes);
        KvClusterSpec spec = KubernetesJson.Clone(_world.Cluster!).Spec;
        spec.Storage.ResumeFrom = null;
        if (_world.Cluster!.HasFinalizer(Names.Finalizer))
        {
            _world.Api.MarkDeleted<V1KvCluster>("demo");
            await UntilAsync(() => _world.Cluster is null);
        }

        _world.Api.Remove<V1KvCluster>("demo");
        return spec;
    }

    private async Task StartEmptyAsync()
    {
        KvClusterSpec spec = await DeleteClusterAsync(VolumeRetention.Retain);
        _setAside[_clusterId!] = [.. _keys.Acknowledged];
        _keys.Acknowledged.Clear();
        spec.Bootstrap = null;
        await FormAnotherAsync(spec);
    }

    /// <summary>Destroys the cluster with its volumes on purpose, so that only a backup has the keys.</summary>
    private async Task RestoreAsync(Random random, string name)
    {
        _keys.IsWriting = false;
        AddSnapshot(name, SnapshotDeletion.Delete);
        V1KvSnapshot Snapshot() => _backups.Snapshots.Single(each => each.Name() == name);
        await UntilAsync(() => SnapshotReport.IsGood(Snapshot()));
        var location = new Uri(Snapshot().Status.Location!);
        if (random.Next(2) == 0)
            await DeleteDefinitionsAsync(random);
        await UntilAsync(_world.IsInDesiredState);

        string[] members = [.. _world.Members.Members.Select(SimulatedMembers.HostOf)];
        KvClusterSpec spec = await DeleteClusterAsync(VolumeRetention.Delete);
        await UntilAsync(() => members.All(member => _world.ClaimOf(member) is null));
        var file = new S3Location { Bucket = location.Host, Key = location.AbsolutePath[1..] };
        spec.Bootstrap = new BootstrapSpec { FromSnapshot = new() { Location = new() { S3 = file } } };
        _keys.IsWriting = true;
        await FormAnotherAsync(spec);
    }

    private async Task FormAnotherAsync(KvClusterSpec spec)
    {
        _world.Members.Abandon();
        spec.Storage.ResumeFrom = "None";
        _world.Apply(spec);
        int before = _keys.Acknowledged.Count;
        await UntilAsync(() => _keys.Acknowledged.Count > before);
    }

    private async Task FindSetAsideKeysAsync()
    {
        _world.Apply(await DeleteClusterAsync(VolumeRetention.Retain));
        await UntilAsync(() => OfferedVolumes(_clusterId).Length > 0);
        foreach ((string id, int[] keys) in _setAside)
            Assert.Contains(OfferedVolumes(id), member => _keys.OnVolumeOf(member).SequenceEqual(keys));
    }

    private string[] OfferedVolumes(string? clusterId) =>
        Regex.Match(_world.Cluster?.Status.Message ?? "", $"\"{clusterId}\" to resume from the volumes of ([^;]+);")
            .Groups[1].Value.Split(", ", StringSplitOptions.RemoveEmptyEntries);

    private async Task UntilAsync(Func<bool> isSo)
    {
        if (!_isInstalled)
            Install();
        for (int step = 0; step < 500; step++)
        {
            await StepAsync();
            if (isSo())
                return;
        }

        Assert.Fail(_world.Tell());
    }

    private async Task StepAsync()
    {
        if (OfferedVolumes(_clusterId).Length > 0)
            _world.Change(cluster => cluster.Spec.Storage.ResumeFrom = _clusterId);
        if (_isInstalled)
            await OperateAsync();
        _clusterId = _world.Cluster?.Status.ClusterId ?? _clusterId;
        _backups.RunJobs();
        CollectGarbage<V1Job>(_world.Api.Remove<V1Job>);
        CollectGarbage<V1Service>(_world.Api.Remove<V1Service>);
        CollectGarbage<V1PodDisruptionBudget>(_world.Api.Remove<V1PodDisruptionBudget>);
        _world.Kubelet.Tick();
        CollectGarbage<V1Pod>(_world.Api.MarkDeleted<V1Pod>);
        _world.Members.Tick();
        _keys.Tick();
        _world.Clock.Advance(TimeSpan.FromSeconds(2));
    }

    private async Task OperateAsync()
    {
        foreach (V1KvSnapshot snapshot in _backups.Snapshots)
            _snapshots[snapshot.Name()] = snapshot;
        int earlierEvents = _backups.Events.Count;
        _world.CallFaultInjector.CheckInvariants = call =>
        {
            if (call is { What: "delete V1KvSnapshot", Before: V1KvSnapshot expired })
                JudgeRetention(expired);
        };
        await _backups.StepAsync(1);

        // A file can also expire after its KvSnapshot was deleted, which only an event shows.
        foreach (string[] words in _backups.Events.Skip(earlierEvents).Select(each => each.Split(' ')))
        {
            if (words is ["SnapshotExpired", _, _, _, var name, ..])
                JudgeRetention(_snapshots[name]);
        }

        _world.CallFaultInjector.CheckInvariants = call =>
        {
            // The laws assume that the finalizer stays until the cluster is deleted.
            if (_world.Deletions is null || call.What != "update V1KvCluster")
                _world.Invariants.Judge(call);
        };
        await _world.PassAsync();
    }

    /// <summary>The operator may delete only the current cluster's own snapshots, and never the last one.</summary>
    private void JudgeRetention(V1KvSnapshot expired)
    {
        if (expired.Status.ClusterId is { } id && _world.Cluster!.Status.ClusterId is { } current)
            Assert.Equal(current, id);
        else
            Assert.Equal(_world.Cluster!.Uid(), expired.GetAnnotation(Names.ClusterUid));
        Assert.Contains(_snapshots.Values, other => other.Name() != expired.Name() && SnapshotReport.IsGood(other) &&
            _backups.Kept.ContainsKey(SnapshotStorage.Of(other).Url));
        _unwanted.Add(SnapshotStorage.Of(expired).Url);
    }

    private void CollectGarbage<TEntity>(Action<string> delete)
        where TEntity : class, k8s.IKubernetesObject<V1ObjectMeta>
    {
        HashSet<string> alive = [.. _world.Api.All<k8s.IKubernetesObject<V1ObjectMeta>>().Select(each => each.Uid())];
        foreach (TEntity entity in _world.Api.All<TEntity>())
        {
            if (entity.OwnerReferences() is [var owner] && !alive.Contains(owner.Uid))
                delete(entity.Name());
        }
    }
}
