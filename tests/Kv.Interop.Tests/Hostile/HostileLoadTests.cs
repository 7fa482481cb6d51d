using System.Diagnostics;
using System.Globalization;
using System.Text.RegularExpressions;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Hostile;

/// <summary>Runs <see cref="HostileClient"/>s against three members that have the heap of a 512 MiB container and
/// 1,024 descriptors each. <c>KV_HOSTILE_SECONDS</c> sets the duration.</summary>
[Collection(MeasuredCollection.Name)]
public sealed partial class HostileLoadTests(ITestOutputHelper output)
{
    private const int ClientCount = 4;
    private const long Ttl = 10;
    private const long ContainerBytes = 512 << 20;

    private static readonly TimeSpan RenewalInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan SilenceMax = TimeSpan.FromSeconds(45);
    private static readonly ByteString Key = ByteString.CopyFromUtf8("kept");

    private static readonly string[] Alarming =
        [nameof(OutOfMemoryException), "Too many open files", "unexpected exception", "fatal error"];

    private long _revision = 1;

    private static TimeSpan Duration => TimeSpan.FromSeconds(
        int.Parse(Environment.GetEnvironmentVariable("KV_HOSTILE_SECONDS") ?? "15", CultureInfo.InvariantCulture));

    [Theory]
    [Seeds(1)]
    public async Task Members_survive_hostile_clients_and_a_well_behaved_one_keeps_its_lease(int seed)
    {
        await using TestCluster cluster =
            await TestCluster.StartAsync([NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours], Limit);
        NodeProcess[] members = [.. cluster.Nodes.Values];
        Task<string?>[] alarms = [.. members.Select(FirstAlarmAsync)];
        var grant = new LeaseGrantRequest { TTL = Ttl };
        long lease = (await cluster.AskAsync<LeaseGrantResponse>("m1", "Lease/LeaseGrant", grant)).ID;
        await cluster.AskAsync<PutResponse>("m1", "KV/Put", new PutRequest { Key = Key, Lease = lease });

        using var stop = new CancellationTokenSource(Duration);
        Task<int>[] renewers = [.. members.Select(member => RenewAsync(member, lease, stop.Token))];
        Task<int[]> renewing = Task.WhenAll(renewers);
        Task<int[]> loading = Task.WhenAll(Enumerable.Range(0, ClientCount)
            .Select(client => Task.Run(() => LoadAsync((seed * ClientCount) + client, members, stop.Token))));
        Task<long[]> peaks = Task.WhenAll(members.Select(member => PeakMemoryAsync(member, stop.Token)));
        await Task.WhenAny([loading, .. alarms, .. renewers]);
        await stop.CancelAsync();
        output.WriteLine($"{(await loading).Sum()} bursts, {(await renewing).Sum()} renewals, revision {_revision}");
        output.WriteLine($"peak memory in MiB: {string.Join(", ", (await peaks).Select(bytes => bytes >> 20))}");
        Array.ForEach(members, ShowMessages);
        Assert.All(members, member => Assert.False(member.HasExited, member.Output));

        // Killing makes the members replay their logs.
        foreach (NodeProcess member in members)
            await cluster.KillAsync(member.Settings.Name);
        Assert.All(await Task.WhenAll(alarms), alarm => Assert.True(alarm is null, alarm));
        Assert.DoesNotContain(0, await renewing);
        Assert.All(await peaks, bytes => Assert.InRange(bytes, 1, ContainerBytes));
        await using TestCluster again =
            await TestCluster.ResumeAsync(NodeProgram.Ours, members.Select(member => member.Settings));
        foreach (string name in again.Nodes.Keys)
            Assert.Single((await again.AskAsync<RangeResponse>(name, "KV/Range", new RangeRequest { Key = Key })).Kvs);
    }

    private static NodeSettings Limit(NodeSettings settings) => settings with
    {
        Limits = ["--nofile=1024"],
        Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{ContainerBytes / 4 * 3:x}" },
        Extra = [$"--max-txn-ops={ExtremeRequests.TxnOperationsMax}", "--auto-compaction-retention=1m"],
    };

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
    private static async Task<string?> FirstAlarmAsync(NodeProcess member)
    {
        string? alarm = null;
        await member.WaitForOutputAsync(
            line => Alarming.Any(text => line.Contains(text, StringComparison.Ordinal)) && (alarm ??= line) is not null,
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

    private async Task<int> LoadAsync(int seed, NodeProcess[] members, CancellationToken cancellationToken)
    {
        using var client = new HostileClient(seed, members, () => Volatile.Read(ref _revision));
        await client.RunAsync(cancellationToken);
        return client.Bursts;
    }

    // Like a real client, it keeps its connection and tries again after an error.
    private async Task<int> RenewAsync(NodeProcess member, long lease, CancellationToken cancellationToken)
    {
        using var client = new ApiClient(member.Url);
        using var timer = new PeriodicTimer(RenewalInterval);
        int renewals = 0;
        long renewedAt = Stopwatch.GetTimestamp();
        do
        {
            try
            {
                LeaseKeepAliveResponse kept = await client
                    .CallAsync<LeaseKeepAliveResponse>("Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = lease })
                    .WaitAsync(cancellationToken);
                Assert.True(kept.TTL == Ttl, $"The lease expired.\n{member.Output}");
                Volatile.Write(ref _revision, kept.Header.Revision);
                renewals++;
                renewedAt = Stopwatch.GetTimestamp();
            }
            catch (Exception fault)
                when (fault is ApiException or HttpRequestException or IOException or OperationCanceledException)
            {
                output.WriteLine($"{member.Settings.Name}: {fault.Message}");
                Assert.True(Stopwatch.GetElapsedTime(renewedAt) < SilenceMax, $"The member is stuck.\n{member.Output}");
            }
        }
        while (await timer.WaitForNextTickAsync(CancellationToken.None) && !cancellationToken.IsCancellationRequested);
        return renewals;
    }
}
