using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Restores a cluster with a random mix of features, while old manifests are applied again, a backup tool
/// brings objects back, a quota refuses objects, calls fail and the operator dies. Clients write throughout. The storm
/// checks that data is discarded only with fresh consent, that it is ready before a member stops, that no Job reaches
/// a forbidden server, and that the cluster serves in the end. <see cref="SimulatedMembers"/> checks the revision.
/// </summary>
[Quick]
public sealed class RestoreStormTests
{
    [Theory]
    [Seeds(100, Few = 15)]
    public async Task Data_is_discarded_only_once_and_with_fresh_consent(int seed)
    {
        var random = new Random(seed);
        string start = random.Next(12) switch
        {
            0 => "change of authority",
            1 => "finalize",
            < 6 => "1 to 3",
            _ => "replace",
        };
        using Harness world = await Scenario.Named(start).PrepareAsync(isCacheBehind: true);
        var storm = new RestoreStorm(world, random);
        var omissions = new Omissions(world, seed);
        await storm.StepAsync();

        for (int round = 0; round < 8; round++)
        {
            omissions.Strike();
            storm.Disturb();
            world.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(3) * 2);
            for (int steps = random.Next(2, 20); steps > 0; steps--)
                await storm.StepAsync();
        }

        await storm.EndAsync();
    }

    /// <summary>The manifest of an adoption is applied in a second namespace, where it leads to a KvCluster.</summary>
    [Theory]
    [Seeds(10, Few = 2)]
    public async Task A_second_manifest_never_takes_the_members_of_another_cluster(int seed)
    {
        var random = new Random(seed);
        using var world = new Harness(isCacheBehind: true);
        world.Members.EtcdDomain = "etcd-peers.prod.svc.cluster.local";
        world.Api.UnreadableNamespace = "prod";
        Scenario.Adopt(world, etcds: 3, isFinal: true);
        world.CallFaultInjector.Strike = CallFaultStrategies.Storm(random, percent: random.Next(15));

        await world.RunAsync(minutes: 8);

        Assert.Equal((0, 0), (world.CallFaultInjector.CountOf("add"), world.CallFaultInjector.CountOf("remove")));
    }

    private sealed class RestoreStorm
    {
        private const string ForbiddenServer = "http://forbidden.invalid";

        private readonly Harness _world;
        private readonly Random _random;

        /// <summary>When each request was confirmed by a person who has seen no result since.</summary>
        private readonly Dictionary<string, DateTimeOffset> _consents = [];

        private readonly List<V1KvRestore> _manifests = [];
        private readonly List<string> _history = [];
        private int _asked;

        public RestoreStorm(Harness world, Random random)
        {
            (_world, _random) = (world, random);
            Disasters.AddSnapshot(world);
            world.Archive = random.Next(2) == 0 ? new SimulatedArchive(world) : null;
            world.Auth = world.Cluster!.Spec.Bootstrap is null && random.Next(3) == 0 ? new SimulatedAuth(world) : null;
            V1KvSnapshot rogue = world.Api.CopyOf(world.Api.All<V1KvSnapshot>()[0]);
            (rogue.Metadata.Name, rogue.Metadata.Uid) = ("rogue", null);
            rogue.Spec.Destination = new() { S3 = new S3Destination { Bucket = "b", Endpoint = ForbiddenServer } };
            (rogue.Status.Location, rogue.Status.Restored) = ("s3://b/default/demo/rogue.db", true);
            world.Api.Add(rogue);
            world.CallFaultInjector.CheckInvariants += Check;
        }

        private V1KvCluster Cluster => _world.Cluster!;

        public void Disturb()
        {
            Action[] all =
            [
                Annotate, AskForSurvivor, Ask, Ask, Ask, ApplyOldManifest, ApplyOldManifest, Withdraw,
                StopMembers, StopMembers, Mend, Mend, SetQuota, BreakBucket, Hibernate, EndAdoption, Sleep,
                RestoreNamespace,
            ];
            Action next = all[_random.Next(all.Length)];
            _history.Add(next.Method.Name);
            next();
        }

        public async Task StepAsync()
        {
            _world.Cache.Lag = _random.Next(4) == 0 ? _random.Next(4) : 0;
            if (_random.Next(20) == 0)
                await _world.RivalPassAsync();
            for (int passes = _random.Next(1, 4); passes > 0; passes--)
                await _world.PassAsync();
            _world.Members.Write();
            _world.Tick();
            _world.Clock.Advance(TimeSpan.FromSeconds(_random.Next(8)));
            foreach (V1KvRestore restore in _world.Api.All<V1KvRestore>())
            {
                if (restore.Status.Phase >= RestorePhase.Done)
                    _consents.Remove($"kvr/{restore.Name()}");
                bool awaits = restore is { Spec.Confirm: null, Status.Phase: RestorePhase.AwaitingConfirmation };
                if (awaits && _random.Next(3) == 0)
                {
                    _world.Restores.Confirm(restore.Name());
                    _consents[$"kvr/{restore.Name()}"] = _world.Clock.GetUtcNow();
                    _manifests.Add(_world.Restores[restore.Name()]);
                }
            }
        }

        public async Task EndAsync()
        {
            _world.CallFaultInjector.Strike = null;

            // What has failed could succeed now, and then a request that Git puts back meets an outage.
            foreach (Action next in new Action[] { Mend, StopMembers, ApplyOldManifest })
            {
                next();
                for (int step = 0; step < 12; step++)
                    await StepAsync();
            }

            _world.Cache.Lag = 0;
            Mend();
            Withdraw();
            EndAdoption();
            _world.Change(cluster => cluster.Spec.Hibernated = null);
            RetryRefusedRollout();
            await _world.SettleAsync(stepsMax: 300);
            Assert.DoesNotContain(
                _world.Api.All<V1PersistentVolumeClaim>(), claim => claim.GetAnnotation(Names.PreparedFor) is not null);
        }

        /// <summary>For a sole member each attempt is an outage, so the operator waits for kubectl kv restart.
        /// </summary>
        private void RetryRefusedRollout()
        {
            if (Cluster is not { Spec.Replicas: 1, Status.FailedRollout.Error: { } error } ||
                !error.EndsWith("exceeded quota", StringComparison.Ordinal))
            {
                return;
            }

            var restart = new Dictionary<string, string> { ["kubectl.kubernetes.io/restartedAt"] = "now" };
            _world.Change(cluster => cluster.Spec.PodMetadata = new() { Annotations = restart });
        }

        private void Check(Call call)
        {
            string tell = string.Join(' ', _history);
            if (call is { What: "create V1Job", After: V1Job job })
                Assert.DoesNotContain($"--s3-endpoint={ForbiddenServer}", job.Spec.Template.Spec!.Containers![0].Args!);
            if (call is not { Before: V1KvCluster before, After: V1KvCluster { Status.Recovery: { } begun } after } ||
                begun.Number == before.Status.Recovery?.Number || after.ResourceVersion() != before.ResourceVersion())
            {
                return;
            }

            Assert.True(
                _consents.Remove(begun.Request!, out DateTimeOffset at) &&
                _world.Clock.GetUtcNow() - at < TimeSpan.FromMinutes(100),
                $"{begun.Request} begins without consent after {tell}");
            Assert.True(
                begun.Source is "Survivor" or "OldVolumes" || _world.Members.Starts.IsFilled(begun.Member!),
                $"{begun.Request} stops the members before its data is ready, after {tell}");
        }

        /// <summary>The retired annotation is no consent, so nothing may begin for it.</summary>
        private void Annotate() =>
            _world.Change(cluster => cluster.SetAnnotation(Names.Recover, $"snapshot=daily,confirm={cluster.Uid()}"));

        private void AskForSurvivor()
        {
            string[] members = [.. (Cluster.Status.Members ?? []).Select(line => line.Name).Append("demo-0")];
            var survivor = new SurvivorOrigin { Member = members[_random.Next(members.Length)] };
            _world.Restores.Ask($"r{++_asked}", new RestoreOrigin { Survivor = survivor });
        }

        private void Ask() => _world.Restores.Ask($"r{++_asked}", _random.Next(6) switch
        {
            0 => new RestoreOrigin { Survivor = new() },
            1 => new RestoreOrigin { Archive = new() },
            2 => new RestoreOrigin { OldVolumes = new() },
            3 => new RestoreOrigin { Snapshot = new() { Name = "rogue" } },
            _ => SimulatedRestores.Daily,
        });

        /// <summary>From Git without a status, or from a backup with the status that it had when it was confirmed.
        /// </summary>
        private void ApplyOldManifest()
        {
            if (_manifests.Count == 0)
                return;
            V1KvRestore copy = _world.Api.CopyOf(_manifests[_random.Next(_manifests.Count)]);
            (copy.Metadata.Uid, copy.Status) = (null, _random.Next(2) == 0 ? copy.Status : new KvRestoreStatus());
            _consents.Remove($"kvr/{copy.Name()}");
            _world.Api.Remove<V1KvRestore>(copy.Name());
            _world.Api.Add(copy);
        }

        /// <summary>The objects get new UIDs and no status, and the claims keep their volumes.</summary>
        private void RestoreNamespace()
        {
            if (!_world.IsInDesiredState() || Cluster.Spec.Bootstrap is not null || _world.Archive is not null)
                return;
            new SimulatedBackupTool(_world).RestoreInPlace();
            _world.Cache.Relist();
            _consents.Clear();
        }

        private void Withdraw()
        {
            _world.Change(cluster => cluster.SetAnnotation(Names.Recover, null));
            foreach (V1KvRestore restore in _world.Api.All<V1KvRestore>())
                _world.Api.Remove<V1KvRestore>(restore.Name());
        }

        private void StopMembers()
        {
            foreach (KvMemberStatus line in (Cluster.Status.Members ?? []).TakeLast(2))
                _world.Kubelet.Problems[line.Name] = PodProblem.NotStarting;
        }

        private void Mend()
        {
            _world.Kubelet.Problems.Clear();
            (_world.Restores.Failure, _world.Api.Forbids) = (null, _ => null);
        }

        private void SetQuota()
        {
            Type refused = new[] { typeof(V1PersistentVolumeClaim), typeof(V1Job), typeof(V1Pod) }[_random.Next(3)];
            _world.Api.Forbids = made => made.GetType() == refused ? "exceeded quota" : null;
        }

        private void BreakBucket() => _world.Restores.Failure = "the connection was reset";

        private void Hibernate() => _world.Change(cluster => cluster.Spec.Hibernated = cluster.Spec.Hibernated != true);

        private void EndAdoption() => _world.Change(cluster => cluster.Spec.Bootstrap?.FromEtcd!.Finalize = true);

        /// <summary>The operator does not run for up to two hours.</summary>
        private void Sleep()
        {
            _world.Clock.Advance(TimeSpan.FromMinutes(_random.Next(120)));
            _world.RestartOperator();
        }
    }
}
