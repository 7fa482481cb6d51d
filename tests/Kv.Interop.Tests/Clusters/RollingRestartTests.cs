using System.Diagnostics;
using System.Globalization;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Restarts three members in turn, with the heap of a 512 MiB container, under 2,000 puts a second.
/// <c>KV_RESTART_SECONDS</c> sets how long each is down, and <c>KV_RESTART_VALUE_BYTES</c> the size of a value.
/// </summary>
public sealed class RollingRestartTests(ITestOutputHelper output)
{
    private const int PutsPerSecond = 2000;
    private const int PutsAtOnce = 50;

    // In 4 seconds a member misses more than the 5,000 catch-up entries.
    private static readonly int Seconds = Setting("KV_RESTART_SECONDS", 4);
    private static readonly int ValueBytes = Setting("KV_RESTART_VALUE_BYTES", 256);

    [Fact]
    public async Task A_rolling_restart_under_load_sends_no_snapshot()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours],
            settings => settings with
            {
                Environment = new Dictionary<string, string> { ["DOTNET_GCHeapHardLimit"] = $"{384 << 20:x}" },
            });

        // m1 stops as the leader. While m2 is down, leadership moves to the member that has just restarted.
        await cluster.LeadAsync("m1");
        await RestartAsync(cluster, "m1", writesTo: "m3", leadsAtEnd: "m3");
        await RestartAsync(cluster, "m2", writesTo: "m3", leadsAtEnd: "m1");
        await RestartAsync(cluster, "m3", writesTo: "m2", leadsAtEnd: "m2");
        await cluster.MustAgreeAsync();
    }

    private async Task RestartAsync(TestCluster cluster, string name, string writesTo, string leadsAtEnd)
    {
        using var client = new ApiClient(cluster.Nodes[writesTo].Url);
        await cluster.StopAsync(name);
        await cluster.LeaderAsync();
        long start = Stopwatch.GetTimestamp();
        await WriteAsync(client, PutsPerSecond * Seconds);
        TimeSpan down = Stopwatch.GetElapsedTime(start);
        await cluster.LeadAsync(leadsAtEnd);
        ulong missed = (await cluster.StatusAsync(leadsAtEnd)).RaftIndex;

        Task returning = ReturnAsync(cluster, name, missed);
        while (!returning.IsCompleted)
            await WriteAsync(client, PutsPerSecond / 10);
        await returning;

        output.WriteLine($"{name} missed {PutsPerSecond * Seconds} puts in {down.TotalSeconds:f1} s, and had them "
            + $"{(Stopwatch.GetElapsedTime(start) - down).TotalSeconds:f1} s later");
        Assert.DoesNotContain("received and saved database snapshot", cluster.Nodes[name].Output);
    }

    private static async Task ReturnAsync(TestCluster cluster, string name, ulong index)
    {
        await cluster.RestartAsync(name);
        await cluster.UntilAsync(
            $"{name} catches up", async () => (await cluster.StatusAsync(name)).RaftAppliedIndex >= index);
    }

    // The number of puts is fixed, so on a slow machine the member is down for longer and misses as much.
    private static async Task WriteAsync(ApiClient client, int count)
    {
        var value = ByteString.CopyFrom(new byte[ValueBytes]);
        using var timer = new PeriodicTimer(TimeSpan.FromSeconds((double)PutsAtOnce / PutsPerSecond));
        for (int done = 0; done < count; done += PutsAtOnce)
        {
            await Task.WhenAll(Enumerable.Range(done, PutsAtOnce).Select(number => client.CallAsync<PutResponse>(
                "KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8($"key/{number}"), Value = value })));
            await timer.WaitForNextTickAsync();
        }
    }

    private static int Setting(string variable, int usual) =>
        Environment.GetEnvironmentVariable(variable) is { Length: > 0 } text
            ? int.Parse(text, CultureInfo.InvariantCulture)
            : usual;
}
