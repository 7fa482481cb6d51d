using Kv.Simulation.Tests.Checks;
using Kv.Simulation.Tests.World;
using Kv.Store;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>All hosts of a simulated cluster, including those added later.</summary>
internal sealed class Cluster : IDisposable
{
    private readonly SimulatedWorld _world;
    private readonly HostOptions _options;
    private readonly SortedDictionary<ulong, Host> _hosts = [];

    public Cluster(SimulatedWorld world, HostOptions options, TimeSpan linkDelay, int founders)
    {
        _world = world;
        _options = options;
        Network = new SimulatedNetwork(world, linkDelay);
        Rules = new ClusterRules(world);
        ClusterMember[] members = [.. Enumerable.Range(1, founders).Select(id => MemberPlan.Member((ulong)id))];
        foreach (ClusterMember member in members)
        {
            Host host = Add(member.Id, members);
            if (options.History is { IsRestored: true })
                HostHistory.Restore(host.Disk, Host.Files, host.Id, MemberPlan.ClusterId, members);
            host.Start();
        }
    }

    public SimulatedNetwork Network { get; }

    public ClusterRules Rules { get; }

    /// <summary>All hosts whose members have not been removed.</summary>
    public IReadOnlyList<Host> Hosts => [.. _hosts.Values.Where(static host => !host.IsRetired)];

    /// <summary>The member processes that are currently running.</summary>
    public IReadOnlyList<MemberProcess> Running =>
        [.. Hosts.Select(static host => host.Process).OfType<MemberProcess>()];

    public Host? Find(ulong id) => _hosts.GetValueOrDefault(id);

    /// <summary>Creates a host for a joining member. Start it after the member has been added to the cluster.
    /// </summary>
    public Host AddJoiner() => Add(_hosts.Keys.Max() + 1, founders: []);

    /// <summary>Ends all faults. Lost data stays lost.</summary>
    public void Heal()
    {
        Network.Heal();
        foreach (Host host in Hosts)
        {
            host.Disk.CapacityBytes = long.MaxValue;
            host.Disk.CrashAtOperation = null;
            host.Disk.FailNextSync = false;
            host.CrashesAtCheckpoint = false;
            host.SyncPace.Factor = 1;
            host.Delay(HostFiles.All, TimeSpan.Zero);
            host.Clock.Rate = 1;
            host.Process?.Resume();
        }
    }

    public void Dispose()
    {
        foreach (Host host in _hosts.Values)
        {
            host.Process?.End();
            host.Disk.Dispose();
        }
    }

    private Host Add(ulong id, IReadOnlyList<ClusterMember> founders)
    {
        var host = new Host(_world, Network, Rules, new HostPlan(id, founders, _options));
        _hosts.Add(id, host);
        Network.Connect(host);
        return host;
    }
}
