using Kv.Kubernetes;
using Kv.Kubernetes.Models;
using Kv.Operator.Api;
using Kv.Operator.Planning;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>People and tools change a cluster in random order while a client writes. The simulated members have no
/// keys, so the test tracks which writes each claim holds.</summary>
public sealed class LifecycleTests : IDisposable
{
    private readonly Harness _world = new();
    private readonly Dictionary<string, int> _lastWriteByClaim = [];
    private int _acknowledged;

    [Theory]
    [Seeds(200)]
    public async Task Every_acknowledged_write_is_served_in_the_end(int seed)
    {
        var random = new Random(seed);
        _world.Change(cluster => cluster.Spec.Repair = new RepairSpec { NodeTimeoutSeconds = 10 });
        await UntilAsync(() => _acknowledged > 0);
        for (int change = 0; change < 8; change++)
        {
            await ChangeAsync(random, change);
            for (int steps = random.Next(12); steps > 0; steps--)
                await StepAsync();
        }

        await UntilAsync(_world.IsAsWanted);
        Assert.All(ServingClaims(), claim => Assert.Equal(_acknowledged, _lastWriteByClaim[claim]));
    }

    public void Dispose() => _world.Dispose();

    private async Task ChangeAsync(Random random, int change)
    {
        switch (random.Next(9))
        {
            case 0 or 1:
                _world.Change(cluster => cluster.Spec.Replicas = random.Next(1, 5));
                _world.Change(cluster => cluster.Spec.Storage.Retention.WhenScaled = (VolumeRetention)random.Next(2));
                break;
            case 2:
                _world.Change(cluster => cluster.Spec.Storage.Size = $"{2 + change}Gi");
                break;
            case 3:
                _world.Change(cluster => cluster.Spec.Image = $"good:3.7.{change}");
                break;
            case 4:
                _world.RestartOperator();
                break;
            case 5 or 6:
                await ReapplyAsync(lostMember: null);
                break;
            default:
                await UntilAsync(_world.IsAsWanted);
                if (_world.Members.VoterCount >= 3)
                    await DamageAsync(random, SimulatedMembers.HostOf(_world.Members.Members[random.Next(3)]));
                break;
        }
    }

    private async Task DamageAsync(Random random, string member)
    {
        switch (random.Next(4))
        {
            case 0:
                _world.Api.MarkDeleted<V1PersistentVolumeClaim>($"data-{member}");
                break;
            case 1:
                await ReapplyAsync(member);
                break;
            case 2:
                _world.Kubelet.LoseNodeOf(member);
                _world.Api.MarkDeleted<V1Pod>(member);
                await UntilAsync(() => !_world.Members.IsVoter(member));
                _world.Kubelet.Frozen.Clear();
                break;
            default:
                _world.Kubelet.Troubles[member] = PodTrouble.OutOfMemory;
                await _world.RunAsync(minutes: 1);
                Assert.True(_world.Members.IsVoter(member));
                _world.Kubelet.Troubles.Clear();
                break;
        }
    }

    private async Task ReapplyAsync(string? lostMember)
    {
        KvClusterSpec spec = _world.Cluster!.Spec;
        await _world.DeleteAsync();
        if (lostMember is not null)
            _world.Api.Remove<V1PersistentVolumeClaim>($"data-{lostMember}");
        _world.Apply(spec);
    }

    private async Task UntilAsync(Func<bool> isSo)
    {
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
        await _world.StepAsync();
        bool isOpen = _world.Api.All<V1Pod>().Any(pod => pod.GetLabel(Names.Serving) == "true");
        if (!isOpen || !_world.Members.HasQuorum())
            return;

        string[] claims = ServingClaims();
        Assert.Equal(_acknowledged, claims.Max(claim => _lastWriteByClaim.GetValueOrDefault(claim)));
        _acknowledged++;
        foreach (string claim in claims)
            _lastWriteByClaim[claim] = _acknowledged;
    }

    private string[] ServingClaims() =>
    [
        .. _world.Members.Members.Select(SimulatedMembers.HostOf).Where(_world.Members.IsUp)
            .Select(member => _world.ClaimOf(member)!.Uid()),
    ];
}
