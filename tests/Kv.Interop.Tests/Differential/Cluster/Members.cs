using Etcdserverpb;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>The three members of the cluster under test.</summary>
/// <param name="snapshotCount">The number of entries after which the members drop the start of their log.</param>
internal sealed class Members(RunFolder folder, int snapshotCount) : IAsyncDisposable
{
    private readonly List<Server> _all = [];
    private int _lastNumber;

    public IReadOnlyList<Server> All => _all;

    public int SnapshotCount => snapshotCount;

    /// <summary>The member that a fault has taken out. It gets no operations, even if it already runs again.</summary>
    public Server? Absent { get; set; }

    public Server[] Serving => [.. _all.Where(member => member != Absent)];

    /// <summary>How often all members have been restarted at once, which breaks every open call.</summary>
    public int RestartCount { get; private set; }

    public Task StartAsync(IEnumerable<NodeProgram> programs)
    {
        foreach (NodeProgram program in programs)
            Add(program);
        PrepareNewCluster();
        return LaunchAllAsync();
    }

    /// <summary>Adds a member to this list, but not yet to the cluster.</summary>
    public Server Add(NodeProgram program)
    {
        string name = $"m{++_lastNumber}";
        string[] flags =
        [
            "--heartbeat-interval=50", "--election-timeout=500", $"--snapshot-count={snapshotCount}",

            // etcd would refuse a change of the members for five seconds after each restart.
            "--strict-reconfig-check=false",
        ];

        // The versions of etcd have different names for this setting. They refuse an unknown flag, but not a variable.
        var variables = new Dictionary<string, string>
        {
            ["ETCD_EXPERIMENTAL_SNAPSHOT_CATCHUP_ENTRIES"] = $"{snapshotCount / 2}",
            ["ETCD_SNAPSHOT_CATCHUP_ENTRIES"] = $"{snapshotCount / 2}",
        };
        var settings = new NodeSettings(folder[name]) { Name = name, Extra = flags, Environment = variables };
        _all.Add(new Server(program, settings));
        return _all[^1];
    }

    public void Remove(Server member) => _all.Remove(member);

    public string DescribeAsInitialCluster() =>
        string.Join(',', _all.Select(member => $"{member.Settings.Name}={member.Settings.PeerUrl}"));

    /// <summary>Gives the members the settings of a cluster with an ID that none of them has had before.</summary>
    public void PrepareNewCluster()
    {
        string initial = DescribeAsInitialCluster();
        string token = $"cluster-{++_lastNumber}";
        foreach (Server member in _all)
            member.Settings = member.Settings with { InitialCluster = initial, Token = token, IsJoining = false };
    }

    public Task KillAllAsync()
    {
        RestartCount++;
        return Task.WhenAll(_all.Select(member => member.KillAsync()));
    }

    /// <summary>Starts each member that is not running, and waits until all of them serve.</summary>
    public Task LaunchAllAsync()
    {
        foreach (Server member in _all.Where(member => !member.IsStarted))
            member.Launch();
        Absent = null;
        return CatchUpAsync();
    }

    /// <summary>Waits until the serving members have a leader, and have applied all that is committed.</summary>
    public Task CatchUpAsync() => Task.WhenAll(Serving.Select(member => member.CatchUpAsync()));

    /// <summary>The leader, or null during an election.</summary>
    public async Task<Server?> FindLeaderAsync()
    {
        foreach (Server member in Serving)
        {
            StatusResponse status = await member.AskAsync<StatusResponse>(new StatusRequest());
            if (status.Leader == status.Header.MemberId)
                return member;
        }

        return null;
    }

    public async ValueTask DisposeAsync()
    {
        foreach (Server member in _all)
            await member.DisposeAsync();
    }
}
