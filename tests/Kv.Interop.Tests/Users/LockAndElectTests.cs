using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Sessions;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Users;

/// <summary>Runs <c>etcdctl lock</c> and <c>elect</c> (3.5) against three kv-node members, as a user with access only
/// to the lock and election keys.</summary>
public sealed class LockAndElectTests
{
    private static readonly string[] Asked = ["m2", "m3"];
    private static readonly Dictionary<string, string> Version3 = new() { ["ETCDCTL_API"] = "3" };

    [Fact]
    public async Task Locks_and_elections_survive_the_loss_of_the_holder_or_the_Raft_leader()
    {
        await using AuthCluster cluster = await AuthCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours], method: null);

        // The lock is released when the command exits, and its exit code is propagated.
        ProgramRun run = await RunAsync(cluster, "lock", "u/lock", "--", "/bin/sh", "-c", "echo held $ETCD_LOCK_KEY");
        Assert.StartsWith("held u/lock/", run.MustSucceed().Output);
        Assert.False((await RunAsync(cluster, "lock", "u/lock", "--", "/bin/sh", "-c", "exit 3")).Succeeded);
        Assert.False((await RunAsync(cluster, "lock", "z/lock", "--", "/bin/true")).Succeeded);

        // Kill the lock holder: its lease expires and the second client gets the lock. The Raft leader is killed
        // meanwhile.
        using RunningCommand first = Begin(cluster, "lock", "--ttl", "15", "u/lock");
        await first.WaitForLineAsync("u/lock/");
        using RunningCommand second = Begin(cluster, "lock", "--ttl", "30", "u/lock");
        using RunningCommand leader = Begin(cluster, "elect", "u/election", "one");
        await leader.WaitForLineAsync("u/election/");
        using RunningCommand next = Begin(cluster, "elect", "u/election", "two");
        string root = await cluster.LoginAsync("m2", "root");
        await cluster.Members.UntilAsync("both stand in line", async () =>
            (await cluster.CallAsync<Etcdserverpb.RangeResponse>(
                "m2", root, "KV/Range", AuthCluster.Range("u/", "u0"))).Kvs.Count == 4
            && await WatchersAsync(cluster) == 2);

        await cluster.Members.KillAsync("m1");
        await cluster.Members.UntilAsync("another leads", () => AnswersAsync(cluster, root));
        await first.EndAsync();
        await second.WaitForLineAsync("u/lock/");
        await leader.InterruptAsync();
        await next.WaitForLineAsync("u/election/");
        await next.WaitForLineAsync("two"); // printed separately, after the key
        Assert.Contains("two", await next.EndAsync());
        await second.EndAsync();
    }

    // etcdctl exits if the leader dies during its login, so the waiting clients must already be watching by then.
    private static async Task<double> WatchersAsync(AuthCluster cluster)
    {
        double?[] found = await Task.WhenAll(Asked.Select(name => Processes.Metrics.ReadAsync(
            cluster.Members.Nodes[name].Url, "etcd_debugging_mvcc_watcher_total")));
        return found.Sum() ?? 0;
    }

    // During an election, requests fail with "no leader" and etcdctl would exit.
    private static async Task<bool> AnswersAsync(AuthCluster cluster, string token)
    {
        try
        {
            await cluster.CallAsync<Etcdserverpb.RangeResponse>(
                "m2", token, "KV/Range", AuthCluster.Range("u/", "u0"));
            return true;
        }
        catch (ApiException)
        {
            return false;
        }
    }

    private static Task<ProgramRun> RunAsync(AuthCluster cluster, params string[] command) =>
        ProgramRun.StartAsync(EtcdRelease.V35.Etcdctl, [.. Leading(cluster), .. command], environment: Version3);

    private static RunningCommand Begin(AuthCluster cluster, params string[] command) =>
        new(EtcdRelease.V35.Etcdctl, [.. Leading(cluster), .. command], Version3);

    // Omits the member that will be killed, because etcdctl's own failover is not under test.
    private static string[] Leading(AuthCluster cluster) =>
    [
        "--endpoints", string.Join(',', Asked.Select(name => cluster.Members.Nodes[name].Endpoint)),
        "--user", $"u:{AuthCluster.UserPassword}",
    ];
}
