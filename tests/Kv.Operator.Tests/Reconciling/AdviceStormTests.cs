using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Tests.Health;
using Kv.Operator.Tests.Planning;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Mixes limits that are too low with images, Secrets and ConfigMaps that vanish, two at a time. The
/// administrator reads only status.problems, and does only what it says. That must end every outage, and
/// all views of the cluster must agree with that list after every step.
/// <para>The cluster has a twin that no change of the spec reaches. While that twin takes writes, the cluster must soon
/// take them too, without the administrator.</para>
/// <para>A second storm has a policy that refuses one kind of action, together with one other fault.</para></summary>
[Quick]
public sealed class AdviceStormTests
{
    private const long Mebibyte = 1 << 20;

    /// <summary>Five minutes, in steps of one pass each. The operator replaces a member only after ten.</summary>
    private const int OutageMax = 150;

    /// <summary>Two minutes.</summary>
    private const int BehindTwinMax = 60;

    [Theory]
    [Seeds(40, Few = 6)]
    [InlineData(42)] // a member must go back while the pod of another is terminating
    [InlineData(910169)] // a change fails seconds after an upgrade has reached the last member
    [InlineData(910261)]
    [InlineData(941506)] // both images are gone, while the one that would cure that awaits its snapshot
    public async Task Following_the_status_ends_every_outage(int seed)
    {
        var random = new Random(seed);
        using var world = new Harness(random.GetItems<int>([1, 3, 3, 3, 5], 1)[0], isCacheBehind: true);
        var site = new Site(world);
        world.Change(cluster => cluster.Spec.Snapshots = random.Next(2) == 0 ? Disasters.Nightly() : null);
        await world.SettleAsync();

        for (int round = 0; round < 5; round++)
        {
            world.Events.Add($"Storm: {site.Disturb(random)}");
            await StepAsync(world, random.Next(12));
            world.Events.Add($"Storm: {site.Disturb(random)}");
            site.LosePods(random);
            await StepAsync(world, random.Next(2, 40));
            if (site.TwinTakesWrites)
                await CatchUpWithTwinAsync(world);
            await FollowAdviceAsync(world, site);
            site.RenewTwinIfSettled();
        }

        // A rollout that the storm has left behind may meet one of its faults later.
        world.Change(cluster => cluster.Spec.RolloutWindows = null);
        for (int minute = 0; minute < 120 && !world.IsInDesiredState(); minute++)
        {
            await world.RunAsync(minutes: 1);
            site.FollowAdvice();
        }

        Assert.True(world.IsInDesiredState(), Tell(world));
        HealthViews.MustAgree(world.Cluster!);
    }

    [Theory]
    [Seeds(40, Few = 6)]
    [InlineData(7100143)] // the memory is full, and the rollout of a higher limit has the banned image
    [InlineData(731575)] // the policy makes a sole member's rollout fail, which only a person may try again
    public async Task Following_the_status_ends_every_outage_under_a_policy(int seed)
    {
        var random = new Random(seed);
        using var world = new Harness(random.GetItems<int>([1, 3, 3, 3, 5], 1)[0], isCacheBehind: true);
        var site = new Site(world);
        world.Change(cluster => cluster.Spec.Snapshots = random.Next(4) == 0 ? null : Disasters.Nightly());
        await world.SettleAsync();
        for (int round = 0; round < 3; round++)
        {
            world.Events.Add($"Storm: a policy refuses {site.EnactPolicy(random)}");
            world.Events.Add($"Storm: {site.DisturbUnderPolicy(random)}");
            await StepAsync(world, random.Next(2, 40));
            await FollowAdviceAsync(world, site);

            // The outage is over, but the policy may still hold up a change. The status must name the policy then.
            world.Change(cluster => cluster.Spec.RolloutWindows = null);
            for (int minute = 0; minute < 120 && !site.IsSettled; minute++)
            {
                await world.RunAsync(minutes: 1);
                site.FollowAdvice(mayLiftPolicy: minute >= 3);
            }

            Assert.True(site.IsSettled, Tell(world));
            Assert.DoesNotContain(world.Reasons, each => each.Reason == "InvalidSpec");
            site.EndPolicy();
        }
    }

    private static async Task CatchUpWithTwinAsync(Harness world)
    {
        for (int step = 0; step < BehindTwinMax && !world.Members.Limits.TakesWrites; step++)
            await StepAsync(world, 1);
        Assert.True(world.Members.Limits.TakesWrites, $"Only the twin takes writes.\n{Tell(world)}");
    }

    private static async Task FollowAdviceAsync(Harness world, Site site)
    {
        bool Serves() => world.Members.Limits.TakesWrites &&
            world.Members.Members.Select(SimulatedMembers.HostOf).All(world.Members.IsUp);
        for (int step = 0; step < OutageMax && !Serves(); step++)
        {
            await StepAsync(world, 1);
            if (step % 10 == 9)
                site.FollowAdvice();
        }

        Assert.True(Serves(), Tell(world));
    }

    private static async Task StepAsync(Harness world, int steps)
    {
        for (int step = 0; step < steps; step++)
        {
            world.Members.Limits.TryWrite();
            string version = world.Cluster!.ResourceVersion();
            try
            {
                await world.StepAsync();
            }
            catch (UnsafeActionException exception)
            {
                Assert.Fail($"{exception.Message}\n{Tell(world)}");
            }

            if (world.Cluster!.ResourceVersion() != version)
                HealthViews.MustAgree(world.Cluster!);
        }
    }

    private static string Tell(Harness world) =>
        string.Concat(world.Cluster!.Status.Problems?.Select(each => $"{each.Reason}: {each.Message}\n") ?? []) +
        world.Tell();

    /// <summary>What the spec names, and the people who change it.</summary>
    private sealed class Site
    {
        /// <summary>The requests that a policy may deny. A ban of the members' image is a further kind of policy.
        /// </summary>
        private static readonly string[] Calls =
        [
            "create V1Pod", "delete V1Pod", "update V1Pod", "create V1PersistentVolumeClaim",
            "update V1PersistentVolumeClaim", "delete V1PersistentVolumeClaim", "create V1KvSnapshot", "create V1Job",
            "apply V1PodDisruptionBudget",
        ];

        private readonly Harness _world;
        private readonly SimulatedPolicy _policy;
        private readonly Dictionary<string, string> _names = [];
        private long _limitBytes;
        private int _serial;
        private bool _isTwinHarmed;
        private bool _hasPruned;

        public Site(Harness world)
        {
            _world = world;
            _policy = new SimulatedPolicy(world);
            (world.Members.Limits.MemoryBytes, world.Members.Limits.DatabaseBytes) = (200 * Mebibyte, 200 * Mebibyte);
            Limit(512 * Mebibyte);
            Array.ForEach(Kinds, Rename);
        }

        /// <summary>Pruning follows a change of the spec, so it spares the twin. It does not count together with a
        /// limit that is too low, because then neither the old settings nor the new ones can work.</summary>
        public bool TwinTakesWrites => !_isTwinHarmed && !(_hasPruned && HasLowLimit);

        public bool IsSettled => _world.IsInDesiredState() && _world.Members.Limits.TakesWrites;

        private bool HasLowLimit => _limitBytes < NeededBytes || _world.Cluster!.Spec.Storage.Quota is not null;

        private static string[] Kinds => ["image", "secret", "configmap"];

        private long NeededBytes => _world.Members.Limits.MemoryBytes;

        public string Disturb(Random random)
        {
            string kind = random.GetItems(Kinds, 1)[0];
            Action vanish = () => _world.Kubelet.Vanished.Add(_names[kind]);
            int choice = random.Next(10);
            _isTwinHarmed |= choice is < 2 or 7;
            _hasPruned |= choice is >= 2 and < 5;
            (string what, Action act) = choice switch
            {
                < 2 => ($"the {kind} vanishes", vanish),
                < 5 => ($"the {kind} is renamed and pruned", vanish + (() => Rename(kind))),
                5 => ("low memory limit", () => Limit(NeededBytes / 2)),
                6 => ("low quota", () => Edit(spec => spec.Storage.Quota = "100Mi")),
                7 => ("the data grows", () => _world.Members.Limits.MemoryBytes += 200 * Mebibyte),
                8 => ("window", () => Edit(spec => spec.RolloutWindows = Mistakes.Window())),
                _ => ("good change", () => Edit(spec => spec.Options = new() { MaxTxnOps = random.Next(1, 999) })),
            };
            act();
            return what;
        }

        public string EnactPolicy(Random random)
        {
            if (random.Next(3) > 0)
                return _policy.DeniedCall = random.GetItems(Calls, 1)[0];

            _policy.BannedImages.Add(_names["image"]);
            return _names["image"];
        }

        /// <summary>Ends the policy, and takes back the administrator's waiver of the snapshot.</summary>
        public void EndPolicy()
        {
            _policy.Lift();
            Edit(spec => spec.Upgrade = null);
        }

        /// <summary>Causes one fault, or makes one change that needs the requests which a policy may deny.</summary>
        public string DisturbUnderPolicy(Random random)
        {
            int replicas = _world.Cluster!.Spec.Replicas;
            string member = random.GetItems([.. _world.Members.Members.Select(SimulatedMembers.HostOf)], 1)[0];
            switch (random.Next(10))
            {
                case < 2:
                    LosePods(random);
                    _world.Api.MarkDeleted<V1Pod>(member);
                    return "pods are lost";
                case 2 when replicas >= 3:
                    _world.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{member}");
                    _world.Api.MarkDeleted<V1Pod>(member);
                    return $"{member} loses its volume";
                case 3:
                    FillStore();
                    LosePods(random);
                    return "the store is full of history";
                case 4:
                    Edit(spec => spec.Replicas = replicas == 3 ? 5 : 3);
                    LosePods(random);
                    return "scaling";
                default:
                    string what = Disturb(random);
                    LosePods(random);
                    return what;
            }
        }

        /// <summary>A cluster that has been stable with a sound spec gets a new twin with that spec.</summary>
        public void RenewTwinIfSettled()
        {
            bool isSound = !HasLowLimit && !_names.Values.Any(_world.Kubelet.Vanished.Contains);
            if (isSound && _world.IsInDesiredState() && HasServedWithSpec())
                (_isTwinHarmed, _hasPruned) = (false, false);
        }

        public void LosePods(Random random)
        {
            foreach (V1Pod pod in _world.Api.All<V1Pod>().Where(_ => random.Next(3) == 0))
                _world.Api.MarkDeleted<V1Pod>(pod.Name());
        }

        /// <param name="mayLiftPolicy">Whether the administrator may have any policy changed. Otherwise that is only
        /// possible for a policy against creating or deleting all pods, under which no outage can be ended.</param>
        public void FollowAdvice(bool mayLiftPolicy = false)
        {
            foreach (KvProblem problem in _world.Cluster!.Status.Problems ?? [])
            {
                Follow(problem);
                FollowOnPolicy(problem, mayLiftPolicy || _policy.DeniedCall is "create V1Pod" or "delete V1Pod");
            }
        }

        private void FollowOnPolicy(KvProblem problem, bool mayLift)
        {
            bool Says(string text) => problem.Message.Contains(text, StringComparison.Ordinal);
            if (!Says(SimulatedPolicy.Denial))
                return;

            if (Says("spec.upgrade.snapshotBefore to false"))
                Edit(spec => spec.Upgrade = new() { SnapshotBefore = false });
            else if (Says("spec.version") && _policy.BannedImages.Contains(_names["image"]))
                Rename("image");
            else if (Says("To try it again, run kubectl kv restart") && _policy.DeniedCall is null)
                Restart();
            else if (mayLift)
                _policy.DeniedCall = null;
        }

        /// <summary>Makes the change that the plugin's command "restart" makes.</summary>
        private void Restart()
        {
            var annotations = new Dictionary<string, string> { ["kubectl.kubernetes.io/restartedAt"] = $"{++_serial}" };
            _world.Events.Add("Storm: the administrator runs kubectl kv restart");
            Edit(spec => spec.PodMetadata = new() { Annotations = annotations });
        }

        private void FillStore()
        {
            SimulatedMembers members = _world.Members;
            foreach (string member in members.Members.Select(SimulatedMembers.HostOf))
            {
                members.StoreBytes[member] = 1L << 40;
                members.FullOfHistory.Add(member);
            }

            members.Revision++;
            members.Alarms.Add(new ObservedAlarm(members.Members[0].Id, AlarmKind.NoSpace));
        }

        // A person can tell whether the spec itself has the fault that a message names. If not, there is nothing to do.
        private void Follow(KvProblem problem)
        {
            bool Says(string text) => problem.Message.Contains(text, StringComparison.Ordinal);
            bool isAboutImage = problem.Reason == "PodImageMissing" || Says("image");
            if ((Says("limits.memory") || Says("memory limit")) && _limitBytes < NeededBytes)
                Limit(2 * NeededBytes);
            if (Says("spec.storage.quota"))
                Edit(spec => spec.Storage.Quota = null);
            foreach (string kind in Kinds.Where(kind => _world.Kubelet.Vanished.Contains(_names[kind])))
            {
                if (Says(_names[kind]) || (kind == "image" && isAboutImage))
                    Rename(kind);
            }
        }

        private bool HasServedWithSpec()
        {
            string template = MemberPod.HashOf(new ClusterLayout(_world.Cluster!, new OperatorDefaults()));
            return _world.Cluster!.Status.Members!.All(member => member.Served == template);
        }

        private void Limit(long bytes)
        {
            _limitBytes = bytes;
            Edit(spec => spec.Resources = Mistakes.Memory("64Mi", $"{bytes / Mebibyte}Mi"));
        }

        private void Rename(string kind)
        {
            // Some new images are upgrades, and others only come from another registry.
            _serial++;
            string name = kind == "image" ? $"mirror{_serial}/kv-node:3.7.{_serial / 3}" : $"{kind}-{_serial}";
            _names[kind] = name;
            _world.Events.Add($"Storm: the spec names {name}");
            if (kind == "image")
                Edit(spec => spec.Image = name);
            else if (kind == "secret")
                Edit(spec => spec.Auth = new() { Jwt = new() { SecretName = name } });
            else
                Edit(spec => spec.Pod = VanishedObjectTests.Mounting(name));
        }

        private void Edit(Action<KvClusterSpec> change) => _world.Change(cluster => change(cluster.Spec));
    }
}
