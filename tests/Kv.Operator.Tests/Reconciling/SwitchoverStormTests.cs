using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Switches back and forth while a client writes. Calls fail or arrive late, both operators die or have a
/// rival, the bucket stalls, statuses are lost, old manifests return, and a person calls off at any moment. In some
/// worlds, one site's marks only warn, or a minority of the source's members is down.</summary>
[Quick]
public sealed class SwitchoverStormTests
{
    [Theory]
    [Seeds(100, Few = 8)]
    public async Task No_write_is_lost_and_the_sites_never_both_accept_writes(int seed)
    {
        var random = new Random(seed);
        int warningSite = random.Next(4);
        using SitePair pair = await SitePair.StartAsync(
            random.Next(3) == 0 ? 3 : 1,
            isCacheBehind: true,
            prepare: sites => sites.Both.ElementAtOrDefault(warningSite)?.Site!.DoMarksOnlyWarn = true);
        var storm = new Storm(pair, random);
        Omissions[] omissions = [.. pair.Both.Select(world => new Omissions(world, seed))];
        for (int round = 0; round < 2; round++)
        {
            Array.ForEach(omissions, each => each.Strike());
            if (round > 0)
                await (random.Next(3) == 0 ? pair.RecreateAsStandbyAsync() : pair.TurnAroundAsync());
            for (int attempt = 0; !await storm.TrySwitchAsync(isCalm: attempt >= 3); attempt++)
                Assert.True(attempt < 5, pair.Story);

            await storm.FinishAsync();
            Assert.Equal(pair.Source.Members.Revision, pair.Standby.Site!.PromotedAt);
            Assert.True(pair.IsSealed, pair.Story);
            Assert.Empty(pair.Standby.Members.SealIds);
            if (pair.Source.Archive!.ReplacedBy is not null)
                await pair.UntilAsync(() => pair.Source.Cluster!.Status.Phase == "Hibernated");
        }

        string[] kept = [.. pair.Standby.Cluster!.Status.OldVolumes!.Select(each => $"{each.Name} {each.Recovery}")];
        Assert.True(kept.Length == pair.Source.Cluster!.Spec.Replicas, $"{string.Join(", ", kept)}\n{pair.Story}");
    }

    [Theory]
    [Seeds(40, Few = 4)]
    public async Task No_write_is_lost_while_a_minority_of_the_source_is_down(int seed)
    {
        var random = new Random(seed);
        int replicas = random.Next(4) == 0 ? 5 : 3;
        using SitePair pair = await SitePair.StartAsync(replicas, isCacheBehind: true);
        Harness source = pair.Source;
        string[] members = [.. source.Members.Members.Select(SimulatedMembers.HostOf)];
        random.Shuffle(members);
        var storm = new Storm(pair, random);
        storm.TakeDown(members[..(replicas / 2)]);

        for (int attempt = 0; !await storm.TrySwitchAsync(isCalm: attempt >= 3); attempt++)
            Assert.True(attempt < 5, pair.Story);

        // The members return while the other site begins to serve, or stay down until the source is a standby.
        if (random.Next(2) == 0)
            storm.BringBack();
        await storm.FinishAsync();
        Assert.Equal(source.Members.Revision, pair.Standby.Site!.PromotedAt);

        // A standby that loses its status during the promotion may leave no notice. The source then only stays sealed.
        await pair.StepAsync(10);
        if (source.Archive!.ReplacedBy is not null)
            await pair.UntilAsync(() => source.Cluster!.Status.Phase == "Hibernated");
        Assert.Equal(source.Members.Revision, pair.Standby.Site!.PromotedAt);

        await pair.TurnAroundAsync();
        storm.BringBack();
        await pair.StepAsync(10);
        Assert.DoesNotContain(source.Api.All<V1Pod>(), pod => pod.GetLabel(Names.Member) is not null);
    }

    private sealed class Storm(SitePair pair, Random random)
    {
        private const int WildSteps = 30;

        private readonly List<(Harness World, V1KvCluster Manifest)> _manifests = [];
        private readonly List<(Harness World, ulong Cluster, string[] Call)> _sent = [];
        private readonly Harness _minoritySite = pair.Source;
        private readonly List<string> _down = [];

        /// <summary>Takes members of the source down, each with its node or because its pod finds no node.</summary>
        public void TakeDown(string[] members)
        {
            _down.AddRange(members);
            foreach (string member in members)
            {
                if (random.Next(2) == 0)
                    _minoritySite.Kubelet.LoseNodeOf(member);
                else
                    _minoritySite.Kubelet.Problems[member] = PodProblem.Unschedulable;
            }
        }

        public void BringBack()
        {
            foreach (string member in _down)
            {
                _minoritySite.Kubelet.Problems.Remove(member);
                _minoritySite.Kubelet.Frozen.Remove(member);
            }

            _down.Clear();
        }

        /// <returns>False if the switchover was refused or called off, and the source writes again.</returns>
        public async Task<bool> TrySwitchAsync(bool isCalm)
        {
            pair.Ask(PromotionMode.Switchover);
            int callsOffAt = isCalm ? -1 : random.Next(20);
            for (int step = 0; !pair.IsPromoted && !IsCalledOff(); step++)
            {
                if (step == 400)
                    Assert.Fail(pair.Story);
                SetWeather(isWild: !isCalm && step < WildSteps);
                if (step == callsOffAt)
                    pair.CallOff();
                Act();
                if (!isCalm && step < WildSteps)
                    await DisturbAsync(pair.Both[random.Next(2)]);
                await pair.StepAsync();
                bool mayWrite = pair.Standby.Api.All<V1Pod>().Any(pod => pod.GetLabel(Names.Member) is not null);
                if (mayWrite && !pair.IsSealed)
                    Assert.Fail($"Both sites accept writes.\n{pair.Story}");
            }

            SetWeather(isWild: false);
            if (pair.IsPromoted)
                return true;
            await pair.UntilAsync(() =>
            {
                LiftAll();
                bool isBack = _down is [] ? pair.Source.IsInDesiredState() : pair.Source.Members.HasQuorum();
                return !pair.IsSealed && isBack;
            });
            return false;
        }

        /// <summary>The storm goes on while the other members join.</summary>
        public async Task FinishAsync()
        {
            int wildSteps = random.Next(WildSteps);
            for (int step = 0; step < wildSteps || !IsFinished(); step++)
            {
                if (step == 400)
                    Assert.Fail(pair.Story);
                SetWeather(isWild: step < wildSteps);
                if (step < wildSteps)
                    await DisturbAsync(pair.Both[random.Next(2)]);
                await pair.StepAsync();

                SimulatedMembers members = pair.Standby.Members;
                bool isAlone = members.VoterCount < Math.Min(2, pair.Standby.Cluster!.Spec.Replicas);
                if (isAlone && members.Serves() && members.SealIds.Count == 0)
                    Assert.Fail($"One volume would hold a write.\n{pair.Story}");
                if (!pair.IsSealed)
                    Assert.Fail($"Both sites accept writes.\n{pair.Story}");
            }

            SetWeather(isWild: false);
            await pair.UntilAsync(IsFinished);
        }

        private bool IsFinished() => pair.Standby.IsInDesiredState() && pair.Source.Cluster!.Status.ClusterId != null;

        private bool IsCalledOff() => pair.Restore.Status is { EndedAt: not null } status && (status.Plan is null ||
            (status.UnsealKey is not null && pair.Source.Cluster!.GetAnnotation(Names.Unseal) == status.UnsealKey));

        /// <summary>The person takes the next steps, in any order, and repeats what a manifest has undone.</summary>
        private void Act()
        {
            KvRestoreStatus status = pair.Restore.Status;
            if (status.Plan is { SealRequest: { } request } && status.Phase == RestorePhase.AwaitingConfirmation)
            {
                if (pair.Restore.Spec.Confirm is null && random.Next(2) == 0)
                    pair.Standby.Restores.Confirm(pair.Restore.Name());
                if (random.Next(2) == 0)
                    pair.Seal();
                if (pair.Source.Cluster!.Status.Seal is { Step: SealStep.Refused } seal &&
                    seal.Id == request.Split('/')[1])
                {
                    pair.CallOff();
                }
            }

            if (status.UnsealKey is { } key)
                pair.Annotate(Names.Unseal, key);
            else
                LiftAll();
        }

        /// <summary>A source that has lost its status can be sealed again, by a request that has not expired.</summary>
        private void LiftAll()
        {
            if (pair.Source.Cluster!.Status.Seal is { Step: SealStep.Sealed } seal &&
                pair.Standby.Api.All<V1KvRestore>().FirstOrDefault(
                    each => each.Status.Plan?.SealRequest?.Split('/')[1] == seal.Id)?.Status.UnsealKey is { } key)
            {
                pair.Annotate(Names.Unseal, key);
            }
        }

        private void SetWeather(bool isWild)
        {
            foreach (Harness world in pair.Both)
            {
                Func<Call, CallFault> faults = random.Next(2) == 0
                    ? CallFaultStrategies.Deaths(random, inWrites: 3)
                    : CallFaultStrategies.Storm(random, percent: 3);
                world.CallFaultInjector.Strike = !isWild ? null : call =>
                {
                    if (call.What.Split(' ') is ["seal" or "lift", _] words)
                        _sent.Add((world, world.Members.ClusterId, words));
                    return faults(call);
                };
                world.Site!.Readable = () => isWild ? random.Next(3) : 100;
                world.Site.Reports = status => isWild && random.Next(10) == 0 ? null : status;
                world.Cache.Lag = isWild ? random.Next(3) : 0;
                world.Members.Silent.Clear();
            }
        }

        private async Task DisturbAsync(Harness world)
        {
            _manifests.Add((world, KubernetesJson.Clone(world.Cluster!)));
            switch (random.Next(14))
            {
                case < 3:
                    await world.RivalPassAsync();
                    break;
                case < 6:
                    (Harness site, V1KvCluster old) = _manifests[random.Next(_manifests.Count)];
                    old = KubernetesJson.Clone(old);
                    if (site == pair.Standby)
                        old.Spec.Standby ??= site.Cluster!.Spec.Standby; // The CRD refuses its removal.
                    site.Change(now => (now.Spec, now.Metadata.Annotations) = (old.Spec, old.Metadata.Annotations));
                    break;
                case < 8 when _sent.Count > 0:
                    (Harness target, ulong cluster, string[] call) = _sent[random.Next(_sent.Count)];
                    SortedSet<string> seals = target.Members.SealIds;
                    if (target.Members.ClusterId == cluster && (call[0] == "lift" || seals.Count == 0))
                        _ = call[0] == "seal" ? seals.Add(call[1]) : seals.Remove(call[1]);
                    break;
                case 8:
                    world.Change(now => now.Status = new KvClusterStatus());
                    break;
                case 9:
                    world.Members.Silent.UnionWith(world.Members.Members.Take(1).Select(SimulatedMembers.HostOf));
                    break;
                case 10 when world.Site!.Pod is { } pod:
                    world.Api.MarkDeleted<V1Pod>(pod.Name());
                    break;
            }
        }
    }
}
