using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Members;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Processes;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Follows the pages of docs/backup/two-sites with the production values and MinIO, under a writer, a watcher,
/// a lease and a real API server. The clusters east and west of one namespace stand for the sites.
/// <c>KV_SWITCHOVER_MIB</c> sets the size of the data, which is 64 MiB by default.</summary>
[Collection(ScenarioCollection.Name)] // alone, because the pauses are measured
[OutsideGate("StandbyCommandTests switches over with real members, and SwitchoverStormTests with the operator.")]
public sealed class ProductionSwitchoverTests(ITestOutputHelper output) : ProductionSitesTest
{
    private const string Password = "not-a-secret";
    private const string Stop = "19";
    private const string Continue = "18";
    private const string CreateSection = "docs/backup/two-sites.md#Create a standby";
    private const string SwitchoverSection = "docs/backup/two-sites.md#Switch over";
    private const string OldSourceSection = "docs/backup/two-sites.md#Make the old source a standby";
    private const string SourceLostSection = "docs/backup/two-sites/source-lost.md#Steps";

    private const string ListObjects =
        "api /api/v1/namespaces/default/configmaps | jq -c '[.items[].metadata | .uid, .resourceVersion]'";

    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly int _storePort = TestPorts.Next(IPAddress.Loopback);
    private readonly int _apiPort = TestPorts.Next(IPAddress.Loopback);
    private readonly List<(string What, TimeSpan Time)> _limited = [];

    private protected override string Functions => $$$"""
        api() {
          curl -skf --noproxy '*' -m 20 --retry 100 --retry-delay 2 --retry-all-errors \
            -H 'Authorization: Bearer {{{Password}}}' "https://127.0.0.1:{{{_apiPort}}}$1" "${@:2}"
        }
        create() { api /api/v1/namespaces/default/configmaps --json '{"metadata":{"generateName":"'$1'"}}' >&2; }
        """;

    [Fact]
    public async Task The_pages_lead_there_and_back_and_through_a_loss()
    {
        await using MinioBucket minio = await StartBucketAsync();
        await using ScenarioCluster east = await CreateSourceAsync(minio);
        await using var west = new ScenarioCluster(Site, "west");
        try
        {
            await east.UntilAsync("be ready", ScenarioCluster.IsReady, Patience);
            east.Trust = west.Trust = await SaveLoginAsync();
            await FillAsync(east);
            await GoThereAndBackAsync(east, west);
            await LoseAsync(east, west);
        }
        finally
        {
            await AllowDeletionAsync();
        }

        // These come last, so that a slow machine still shows every step.
        Assert.All(_limited, each => Assert.True(each.Time < Minute, $"{each.What} {each.Time.TotalSeconds:f1} s."));
    }

    private async Task GoThereAndBackAsync(ScenarioCluster east, ScenarioCluster west)
    {
        var route = new SiteRoute(east);
        await using var client = new LoyalClient(route, []) { Writers = 1, Pace = TimeSpan.FromMilliseconds(200) };
        await client.StartAsync();
        await FollowAsync(CreateSection, "standby");
        await TryLateSecretAsync(west);

        await using (ServerProcess api = await StartApiServerAsync())
        {
            string objects;
            await using (Route(east))
                objects = await RunAsync("create first", "create second", ListObjects);
            await SwitchOverAsync(SwitchoverSection, route, west);
            await using (Route(west))
                Assert.Equal(objects, await RunAsync(ListObjects, "create third"));
        }

        await MustHaveLostNothingAsync(client);
        string? uid = (await east.GetAsync()).Uid();
        await FollowAsync(OldSourceSection, "standby");
        Assert.Equal((uid, 3), ((await east.GetAsync()).Uid(), (await east.GetAsync()).Status.OldVolumes?.Count));
        await SwitchOverAsync(OldSourceSection, route, east);
        await MustHaveLostNothingAsync(client);
        await FollowAsync(OldSourceSection, "standby", isReversed: true);
        await MustHaveLostNothingAsync(client);
    }

    private async Task SwitchOverAsync(string section, SiteRoute route, ScenarioCluster to)
    {
        ScenarioCluster from = route.Target;
        using var stop = new CancellationTokenSource(Patience);
        Task<TimeSpan> writing = WriteAsync(from, to, stop.Token);
        Task<string> command = FollowAsync(section, "switchover");
        await await Task.WhenAny(command, writing);
        Note($"From {from.Name} to {to.Name}, writes paused for", await writing);

        // The client moves late, as with a DNS name. Its lease of 15 s must wait for it.
        var held = new RangeRequest { Key = ByteString.CopyFromUtf8("held") };
        Assert.False(await HappensWithinAsync(TimeSpan.FromSeconds(20), async () =>
            (await to.AskAsync(calls => new KV.KVClient(calls).RangeAsync(held), Minute)).Count == 0));
        route.Target = to;
        Assert.DoesNotContain("share no CA", await command, Ordinal);
        await SwitchoverScenarios.UntilStoppedAsync(from, Patience);
    }

    /// <summary>The source's archiver is frozen, so the source neither stores its writes nor sees the mark. That is
    /// the worst loss, because its members go on taking writes.</summary>
    private async Task LoseAsync(ScenarioCluster east, ScenarioCluster west)
    {
        var lost = new PutRequest { Key = ByteString.CopyFromUtf8("/lost") };
        await SignalArchiverAsync(east, Stop);
        try
        {
            await east.AskAsync(calls => new KV.KVClient(calls).PutAsync(lost), Minute);
            await FollowAsync(SourceLostSection, "promote");
            await west.UntilAsync("mark the source", now => ScenarioCluster.IsTrue(now, "SourceNotified"), Patience);
        }
        finally
        {
            await SignalArchiverAsync(east, Continue);
        }

        long returnedAt = Stopwatch.GetTimestamp();
        await east.UntilAsync("seal itself", now => now.Status.Seal?.Step == SealStep.Sealed, Patience);
        Note("After its return, the source took writes for at most", Stopwatch.GetElapsedTime(returnedAt));
        Assert.Null((await SwitchoverScenarios.UntilStoppedAsync(east, Patience)).Spec.Hibernated);

        await west.UntilAsync("be archived", now => ScenarioCluster.IsTrue(now, "ArchiveReady"), Patience);
        Assert.Matches("plane .* create .* /lost ", await FollowAsync(SourceLostSection, "lost-writes"));
        await FollowAsync(OldSourceSection, "standby");
    }

    /// <summary>Runs the first command of a page's section that has this verb.</summary>
    /// <param name="section">The page and the heading, as PAGE#HEADING.</param>
    /// <param name="isReversed">Whether the sites have the other's part.</param>
    private async Task<string> FollowAsync(string section, string verb, bool isReversed = false)
    {
        string command = DocCommand.All.Where(each => each.Text.StartsWith($"kubectl kv {verb} ", Ordinal))
            .First(each => $"{each.Document}#{each.Section}" == section).Text;
        IEnumerable<string> words = command.Replace("demo --context ", "", Ordinal)
            .Replace("--to-context", "--to-cluster", Ordinal).Split(' ').Select(word => (word, isReversed) switch
            {
                ("east", true) => "west",
                ("west", true) => "east",
                _ => word,
            });
        string line = $"{string.Join(' ', words)} -n $SPACE{(verb == "lost-writes" ? "" : " --yes")} 2>&1";
        string shown = await RunAllAsync(line);
        output.WriteLine($"$ {line}\n{shown}");
        return shown;
    }

    private void Note(string what, TimeSpan time)
    {
        output.WriteLine($"{what} {time.TotalSeconds:f1} s.");
        _limited.Add((what, time));
    }

    private async Task MustHaveLostNothingAsync(LoyalClient client)
    {
        int writes = client.Acknowledged + 5;
        await UntilAsync("the watcher", () => Task.FromResult(client.HasWatched(writes)));
        await client.MustHaveLostNothingAsync(writes);
    }

    /// <summary>Only a real kubelet shows that the trial of a member waits for a volume.</summary>
    private async Task TryLateSecretAsync(ScenarioCluster standby)
    {
        await standby.ChangeAsync("""
            { "pod": { "volumes": [{ "name": "late", "secret": { "secretName": "late" } }],
              "volumeMounts": [{ "name": "late", "mountPath": "/late" }] } }
            """);
        await standby.UntilAsync(
            "miss the Secret", now => now.Status.Conditions!.Any(each => each.Reason == "MemberUntried"));
        await RunAsync("here create secret generic late");
        await SwitchoverScenarios.UntilPreparedAsync(standby, Patience);
    }

    private async Task SignalArchiverAsync(ScenarioCluster cluster, string signal)
    {
        V1Pod pod = (await Site.Client.ListAsync<V1Pod>(Site.Space))
            .Single(each => each.GetLabel(ArchiverPod.Label) == cluster.Name && each.DeletionTimestamp() is null);
        await RealCluster.RunAsync("signal", pod.Spec.NodeName!, pod.Status.ContainerStatuses![0].ContainerID!, signal);
    }

    /// <summary>Writes to one key until the standby accepts that, which must have had the last acknowledged write.
    /// </summary>
    /// <returns>The time between those two writes.</returns>
    private static async Task<TimeSpan> WriteAsync(ScenarioCluster from, ScenarioCluster to, CancellationToken stop)
    {
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("/count"), PrevKv = true };
        for ((long revision, long at) = (0, 0); ; await timer.WaitForNextTickAsync(stop))
        {
            ScenarioCluster cluster = to.Serving().Count > 0 ? to : from;
            try
            {
                if (cluster.Serving() is not [var member, ..])
                    continue;
                PutResponse done = await new KV.KVClient(cluster.Channels.For(member))
                    .PutAsync(put, deadline: DateTime.UtcNow.AddSeconds(10), cancellationToken: stop);
                Assert.True((done.PrevKv?.ModRevision ?? 0) >= revision);
                if (cluster == to)
                    return Stopwatch.GetElapsedTime(at);
                (revision, at) = (done.Header.Revision, Stopwatch.GetTimestamp());
            }
            catch (RpcException)
            {
                // The source is sealed.
            }
        }
    }

    private static async Task FillAsync(ScenarioCluster cluster)
    {
        int mebibytes = int.Parse(Environment.GetEnvironmentVariable("KV_SWITCHOVER_MIB") ?? "64", provider: null);
        for (int batch = 0; batch < mebibytes; batch++)
        {
            var txn = new TxnRequest();
            txn.Success.AddRange(Enumerable.Range(0, 128).Select(number => new RequestOp
            {
                RequestPut = new PutRequest
                {
                    Key = ByteString.CopyFromUtf8($"/fill/{batch}/{number}"),
                    Value = ByteString.CopyFrom(RandomNumberGenerator.GetBytes(8000)),
                },
            }));
            await cluster.AskAsync(calls => new KV.KVClient(calls).TxnAsync(txn), ScenarioCluster.WaitTimeout);
        }
    }

    private async Task<TlsCredentials> SaveLoginAsync()
    {
        V1Secret? login = null;
        await UntilAsync(
            "the login", async () => (login = await Site.Client.GetAsync<V1Secret>("east-plane", Site.Space)) != null);
        foreach ((string key, byte[] value) in login!.Data)
            await File.WriteAllBytesAsync(Folder[key], value);
        string Text(string key) => Encoding.UTF8.GetString(login.Data[key]);
        return new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
    }

    /// <summary>Stands for the name that leads clients to the site that serves.</summary>
    private ServerProcess Route(ScenarioCluster to) => ServerProcess.Start(
        StoreNode.Program,
        ["gateway", "start", $"--listen-addr=127.0.0.1:{_storePort}", $"--endpoints={to.Serving()[0].Address}"]);

    private async Task<ServerProcess> StartApiServerAsync()
    {
        await RunAsync("openssl genrsa -out $HOME/sa.key 2048", $"echo {Password},a,a,system:masters > $HOME/tokens");
        return ServerProcess.Start(
            $"{await RunAsync("bash tests/tools/get-kubernetes.sh")}/kube-apiserver",
            [
                $"--etcd-servers=https://localhost:{_storePort}", $"--etcd-cafile={Folder["ca.crt"]}",
                $"--etcd-certfile={Folder["tls.crt"]}", $"--etcd-keyfile={Folder["tls.key"]}",
                "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", $"--secure-port={_apiPort}",
                $"--cert-dir={Folder["api"]}", $"--token-auth-file={Folder["tokens"]}",
                "--service-cluster-ip-range=10.0.0.0/24", "--service-account-issuer=https://kubernetes.default.svc",
                $"--service-account-key-file={Folder["sa.key"]}", "--endpoint-reconciler-type=none",
                $"--service-account-signing-key-file={Folder["sa.key"]}",
            ]);
    }
}
