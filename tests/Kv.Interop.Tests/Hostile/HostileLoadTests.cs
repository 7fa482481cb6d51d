using System.Text.RegularExpressions;
using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Testing;

namespace Kv.Interop.Tests.Hostile;

/// <summary>Runs <see cref="HostileClient"/>s and <see cref="WellBehavedClients"/> against three members that have
/// 512 MiB and 1,024 descriptors each. <c>KV_HOSTILE_SECONDS</c> sets the duration.</summary>
[Collection(MeasuredCollection.Name)]
[OutsideGate("HostileClientTests sends hostile requests, and MemoryBudgetTests checks the limits.")]
public sealed partial class HostileLoadTests(ITestOutputHelper output)
{
    private const int ClientCount = 4;
    private const long ContainerBytes = 512 << 20;

    private static readonly string[] Alarming =
        [nameof(OutOfMemoryException), "Too many open files", "unexpected exception", "fatal error"];

    private static TimeSpan Duration => TimeSpan.FromSeconds(TestScale.Of("KV_HOSTILE_SECONDS", 15));

    [Theory]
    [Seeds(1)]
    public Task Members_survive_hostile_clients_and_well_behaved_ones_get_every_answer(int seed) =>
        RunAsync(seed, hasTls: false);

    [Theory]
    [Seeds(1)]
    public Task Members_survive_the_same_load_over_TLS(int seed) => RunAsync(seed, hasTls: true);

    private async Task RunAsync(int seed, bool hasTls)
    {
        using MemberContainer first = new(ContainerBytes), second = new(ContainerBytes), third = new(ContainerBytes);
        Dictionary<string, MemberContainer> containers = new() { ["m1"] = first, ["m2"] = second, ["m3"] = third };
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours],
            each => containers[each.Name].Hold(Limit(each, hasTls)));
        NodeProcess[] members = [.. cluster.Nodes.Values];
        Task<string?>[] alarms = [.. members.Select(FirstAlarmAsync)];
        using var clients = new WellBehavedClients(output);
        await clients.ConnectAsync(cluster);

        using var stop = new CancellationTokenSource(Duration);
        Task<string[]> failures = clients.RunAsync(stop.Token);
        Task<int[]> loading = Task.WhenAll(Enumerable.Range(0, ClientCount)
            .Select(client => Task.Run(() => LoadAsync((seed * ClientCount) + client, members, clients, stop.Token))));
        Task<long[]> peaks = Task.WhenAll(members.Select(member => PeakMemoryAsync(member, stop.Token)));
        await Task.WhenAny([loading, clients.FirstFailure, .. alarms]);
        await stop.CancelAsync();
        await failures;
        output.WriteLine($"{(await loading).Sum()} bursts, revision {clients.Revision}");
        foreach ((string name, MemberContainer container) in containers)
            output.WriteLine($"{name} ran with {container}");
        Array.ForEach(members, ShowMessages);
        Assert.All(containers.Values, container => Assert.Equal(0, container.Cgroup?.OomKillCount ?? 0));
        Assert.All(members, member => Assert.False(member.HasExited, member.Output));
        output.WriteLine($"peak memory in MiB: {string.Join(", ", (await peaks).Select(bytes => bytes >> 20))}");

        // Killing makes the members replay their logs.
        foreach (NodeProcess member in members)
            await cluster.KillAsync(member.Settings.Name);
        Assert.All(await Task.WhenAll(alarms), alarm => Assert.True(alarm is null, alarm));
        Assert.True(await failures is [], string.Join('\n', await failures));
        Assert.All(await peaks, bytes => Assert.InRange(bytes, 1, ContainerBytes));
        await using TestCluster again =
            await TestCluster.ResumeAsync(NodeProgram.Ours, members.Select(member => member.Settings));
        var kept = new RangeRequest { Key = LeaseRenewer.Key };
        foreach (string name in again.Nodes.Keys)
            Assert.Single((await again.AskAsync<RangeResponse>(name, "KV/Range", kept)).Kvs);
    }

    private static NodeSettings Limit(NodeSettings settings, bool hasTls) => settings with
    {
        TlsAddress = hasTls ? Loopback.NextAddress() : null,
        Limits = ["--nofile=1024"],
        Extra = [$"--max-txn-ops={ExtremeRequests.TxnOperationsMax}", "--auto-compaction-retention=1m"],
    };

    private static async Task<int> LoadAsync(
        int seed, NodeProcess[] members, WellBehavedClients others, CancellationToken cancellationToken)
    {
        using var client = new HostileClient(seed, members, () => others.Revision);
        await client.RunAsync(cancellationToken);
        return client.Bursts;
    }

    // The heap's limit does not cover native memory, but a container's limit does.
    private static async Task<long> PeakMemoryAsync(NodeProcess member, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        long peak = 0;
        while (!cancellationToken.IsCancellationRequested && !member.HasExited)
        {
            peak = Math.Max(peak, NodeResourceUsage.MemoryOf(member));
            await timer.WaitForNextTickAsync(CancellationToken.None);
        }

        return peak;
    }

    // Completes with null when the member exits without such a line.
    private async Task<string?> FirstAlarmAsync(NodeProcess member)
    {
        string? alarm = null;
        await member.WaitForOutputAsync(
            line =>
            {
                // The summary at the end lacks the middle of a long log.
                if (line.Contains("closed a connection", StringComparison.Ordinal))
                    output.WriteLine($"{member.Settings.Name}: {line}");
                alarm ??= Alarming.Any(text => line.Contains(text, StringComparison.Ordinal)) ? line : null;
                return alarm is not null;
            },
            Timeout.InfiniteTimeSpan);
        return alarm;
    }

    [GeneratedRegex("\"level\":\"(?:warn|error)\".*?\"msg\":\"([^\"]*)")]
    private static partial Regex Warning();

    private void ShowMessages(NodeProcess member)
    {
        foreach ((string text, int count) in Warning().Matches(member.Output).CountBy(found => found.Groups[1].Value))
            output.WriteLine($"{member.Settings.Name} logged {count} times: {text}");
    }
}
