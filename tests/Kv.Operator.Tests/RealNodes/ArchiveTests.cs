using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Follows docs/backup/archive.md and docs/backup/restore.md with a cluster that uses TLS.</summary>
[OutsideGate("WholeLifeTests restores from an archive, and ArchiveStormTests simulates its faults.")]
public sealed class ArchiveTests(ITestOutputHelper output) : RealNodeTest
{
    private const int PutsPerTick = 5;

    private static readonly TimeSpan Tick = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan RestoreLimit = TimeSpan.FromMinutes(6);

    [RealFact]
    public async Task A_cluster_is_restored_in_place_after_a_deletion_and_after_losing_all_volumes()
    {
        using var folder = new TempDirectory();
        await using MinioBucket store = await MinioBucket.StartAsync();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(
            Site, "demo", spec => (spec.Replicas, spec.Tls) = (1, new TlsSpec { Client = new() }));
        await TrustAsync(cluster);
        V1KvCluster first = await cluster.UntilReadyAsync();
        string member = cluster.Pods.Single().Uid();

        await RunAsync(
            store,
            folder,
            [
                "age-keygen -o $IDENTITY_FILE",
                $"kubectl {MinioBucket.CreateSecret}",
                .. DocCommand.On("docs/backup/archive.md"),
            ]);
        Assert.Equal(member, cluster.Pods.Single().Uid());
        await PutAsync(cluster, "/config/main");
        await cluster.AskAsync(
            call => new KV.KVClient(call).DeleteRangeAsync(new() { Key = ByteString.CopyFromUtf8("/config/main") }),
            ScenarioCluster.WaitTimeout);
        long last = await PutAsync(cluster, "/later");
        await cluster.UntilAsync("archive it", current => current.Status.Archive?.UntilRevision >= last);

        Assert.Contains("with 1 keys", await RunAsync(store, folder, DocCommand.On("docs/backup/restore.md")), Ordinal);
        await cluster.ChangeAsync("""{"replicas":3}""");
        await UntilRestoredAsync(cluster, recovery: 1);

        RangeResponse restored = await ReadAsync(cluster);
        Assert.Equal("/config/main", Assert.Single(restored.Kvs).Key.ToStringUtf8());
        Assert.True(restored.Header.Revision >= last + SnapshotSource.DefaultBump);
        Assert.NotNull(await Site.Client.GetAsync<V1PersistentVolumeClaim>("data-demo-0", Site.Space));
        await LoseEverythingUnderLoadAsync(cluster);
        Assert.Equal(first.Uid(), (await cluster.GetAsync()).Uid());
    }

    private async Task LoseEverythingUnderLoadAsync(ScenarioCluster cluster)
    {
        ConcurrentDictionary<string, long> acknowledged = [];
        using var stop = new CancellationTokenSource();
        long start = Stopwatch.GetTimestamp();
        Task load = WriteAsync(cluster, acknowledged, stop.Token);
        await UntilAsync("two intervals of load", () => Task.FromResult(acknowledged.Count >= 12_000));
        await Site.Operator.KillAsync(); // so that it cannot replace one member before the next is lost
        string[] members = [.. cluster.Pods.Select(pod => pod.Name())];
        await KubectlAsync(["delete", "pvc", .. members.Select(name => $"data-{name}"), "--wait=false"]);
        await KubectlAsync(["delete", "pod", .. members, "--grace-period=1"]);
        await stop.CancelAsync();
        await load;
        await cluster.ChangeAsync("""{"replicas":1}""");
        Site.Operator.Start();

        await cluster.RestoreAsync(new RestoreOrigin { Archive = new() });
        await UntilRestoredAsync(cluster, recovery: 2);

        long end = acknowledged.Values.Max();
        string[] lost =
            [.. acknowledged.Keys.Except((await ReadAsync(cluster)).Kvs.Select(each => each.Key.ToStringUtf8()))];
        TimeSpan lacking = Stopwatch.GetElapsedTime(lost.Select(key => acknowledged[key]).Append(end).Min(), end);
        double rate = acknowledged.Count / Stopwatch.GetElapsedTime(start, end).TotalSeconds;
        output.WriteLine($"{rate:f0} puts/s; lost {lost.Length} of {acknowledged.Count}, the last {lacking}");
        Assert.InRange(lacking, TimeSpan.Zero, TimeSpan.FromSeconds(15));
    }

    /// <summary>Writes 500 keys a second, and notes when each was acknowledged.</summary>
    private static async Task WriteAsync(
        ScenarioCluster cluster, ConcurrentDictionary<string, long> acknowledged, CancellationToken stop)
    {
        var client = new KV.KVClient(cluster.Channels.For(cluster.Serving()[0]));
        List<Task> puts = [];
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(Tick);
        while (!stop.IsCancellationRequested && await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            while (puts.Count < PutsPerTick * (Stopwatch.GetElapsedTime(start) / Tick))
                puts.Add(TryPutAsync($"/load/{puts.Count}"));
        }

        await Task.WhenAll(puts);

        async Task TryPutAsync(string key)
        {
            try
            {
                await client.PutAsync(
                    new PutRequest { Key = ByteString.CopyFromUtf8(key) },
                    deadline: DateTime.UtcNow.AddSeconds(5),
                    cancellationToken: CancellationToken.None);
                acknowledged[key] = Stopwatch.GetTimestamp();
            }
            catch (RpcException)
            {
                // It was not acknowledged.
            }
        }
    }

    private static Task<V1KvCluster> UntilRestoredAsync(ScenarioCluster cluster, int recovery) => cluster.UntilAsync(
        "be restored and archive again",
        current => current.Status.LastRecovery?.Number == recovery && ScenarioCluster.IsReady(current) &&
            ScenarioCluster.IsTrue(current, "ArchiveReady") && current.Status.Archive!.Timeline == recovery + 1,
        RestoreLimit);

    private static async Task<long> PutAsync(ScenarioCluster cluster, string key) => (await cluster.AskAsync(
        call => new KV.KVClient(call).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8(key) }),
        ScenarioCluster.WaitTimeout)).Header.Revision;

    private static Task<RangeResponse> ReadAsync(ScenarioCluster cluster) => cluster.AskAsync(
        call => new KV.KVClient(call).RangeAsync(
            new RangeRequest { Key = ByteString.CopyFrom(0), RangeEnd = ByteString.CopyFrom(0) }),
        ScenarioCluster.WaitTimeout);

    private Task TrustAsync(ScenarioCluster cluster) => UntilAsync("the client certificate", async () =>
    {
        if ((await Site.Client.GetAsync<V1Secret>("demo-user-tls", Site.Space))?.Data is not { } data)
            return false;
        string Text(string key) => Encoding.UTF8.GetString(data[key]);
        cluster.Trust = new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
        return true;
    });

    private Task<string> RunAsync(MinioBucket store, TempDirectory folder, string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        $$"""kubectl() { command kubectl --namespace {{Site.Space}} "$@"; }""",
        new Dictionary<string, string>
        {
            ["HOME"] = folder.Path,
            ["KUBECONFIG"] = RealCluster.Kubeconfig,
            ["S3_ENDPOINT"] = store.Endpoint,
            ["IDENTITY_FILE"] = folder["identity.txt"],
        },
        TimeSpan.FromMinutes(11));
}
