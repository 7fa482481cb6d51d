using System.Diagnostics;
using System.Net;
using System.Security.Cryptography;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Sandbox.Processes;
using Kv.Testing;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Switches over with the production values and MinIO, under a writer and a real API server.
/// <c>KV_SWITCHOVER_MIB</c> sets the size of the data, which is 64 MiB by default.</summary>
[OutsideGate("StandbyCommandTests switches over with real members, and SwitchoverStormTests with the operator.")]
public sealed class ProductionSwitchoverTests(ITestOutputHelper output) : RealNodeTest, IDisposable
{
    private const string Password = "not-a-secret";

    private const string ListObjects =
        "api /api/v1/namespaces/default/configmaps | jq -c '[.items[].metadata | .uid, .resourceVersion]'";

    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(15);

    private readonly TempDirectory _folder = new();
    private readonly int _storePort = TestPorts.Next(IPAddress.Loopback);
    private readonly int _apiPort = TestPorts.Next(IPAddress.Loopback);

    [Fact]
    public async Task Writes_pause_for_under_30_seconds_and_an_API_server_goes_on()
    {
        await using MinioBucket minio = await StartBucketAsync();
        await using ScenarioCluster east = await CreateSiteAsync("east", minio, isStandby: false);
        await east.UntilAsync(
            "be ready", now => ScenarioCluster.IsReady(now) && ScenarioCluster.IsTrue(now, "ArchiveReady"), Patience);
        await using ScenarioCluster west = await CreateSiteAsync("west", minio, isStandby: true);
        east.Trust = west.Trust = await SaveLoginAsync();
        long filled = await FillAsync(east);
        await using ServerProcess api = await StartApiServerAsync();
        string objects;
        await using (Route(east))
            objects = await RunAsync("create first", "create second", ListObjects);
        await west.UntilAsync("catch up", now => now.Status.Standby?.Revision >= filled, Patience);
        Assert.Contains((await west.GetAsync()).Status.Conditions!, each => each.Reason == "MemberUntried");
        await RunAsync("here create secret generic late");
        await SwitchoverScenarios.UntilPreparedAsync(west, Patience);

        using var stop = new CancellationTokenSource(Patience);
        Task<TimeSpan> writing = WriteAsync(east, west, stop.Token);
        string shown = await new KubectlPlugin(Site.KubeconfigPath, Site.Space)
            .RunAsync("switchover", "east", "--to-cluster=west", "--yes");
        output.WriteLine($"Writes paused for {(await writing).TotalSeconds:f1} s.");

        await using (Route(west))
            Assert.Equal(objects, await RunAsync(ListObjects, "create third"));
        Assert.DoesNotContain("share no CA", shown, StringComparison.Ordinal);
        Assert.InRange((await writing).TotalSeconds, 0, 30);
    }

    public void Dispose() => _folder.Dispose();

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

    private static async Task<long> FillAsync(ScenarioCluster cluster)
    {
        int mebibytes = int.Parse(Environment.GetEnvironmentVariable("KV_SWITCHOVER_MIB") ?? "64", provider: null);
        long revision = 0;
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
            revision = (await cluster.AskAsync(
                calls => new KV.KVClient(calls).TxnAsync(txn), ScenarioCluster.WaitTimeout)).Header.Revision;
        }

        return revision;
    }

    private async Task<MinioBucket> StartBucketAsync()
    {
        await RunAsync(
            "age-keygen -o $HOME/identity",
            "here create secret generic west-backup-identity --from-file=$HOME/identity",
            $"here {MinioBucket.CreateSecret}");
        return await MinioBucket.StartAsync();
    }

    private async Task<ScenarioCluster> CreateSiteAsync(string name, MinioBucket minio, bool isStandby)
    {
        KvClusterSpec spec = KubernetesYaml.Deserialize<V1KvCluster>(
            await File.ReadAllTextAsync(Path.Combine(ChartFiles.Cluster, "values-production.yaml"))).Spec;
        SnapshotDestination bucket = spec.Snapshots!.Destination;
        (bucket.S3!.Bucket, bucket.S3.Endpoint, spec.DeletionProtection) = (MinioBucket.Name, minio.Endpoint, false);
        bucket.Encryption!.Recipients = [await RunAsync("age-keygen -y $HOME/identity")];
        spec.Resources!.Requests = new Dictionary<string, ResourceQuantity> { ["memory"] = "256Mi" }; // one machine
        if (isStandby)
        {
            spec.Standby = new StandbySpec { Destination = bucket, Cluster = "east" };
            spec.Pod = KubernetesYaml.Deserialize<PodSpec>(
                "{ volumes: [{ name: late, secret: { secretName: late } }], " +
                "volumeMounts: [{ name: late, mountPath: /late }] }");
            await RunAsync("""
                here get secret east-ca -o json | jq '.metadata |= { name: "west-ca", annotations,
                    labels: (.labels | map_values(sub("east"; "west"))) }' | here create -f -
                """);
        }

        await Site.Client.CreateAsync(
            new V1KvCluster { Metadata = new() { Name = name, NamespaceProperty = Site.Space }, Spec = spec });
        await ApplyAsync($$"""
            apiVersion: kvoperator.io/v1
            kind: KvUser
            metadata: { name: {{name}}-plane }
            spec: { cluster: {{name}}, username: plane, permissions: [{ prefix: /, access: ReadWrite },
              { key: compact_rev_key, access: ReadWrite }] }
            """);
        return new ScenarioCluster(Site, name);
    }

    private async Task<TlsCredentials> SaveLoginAsync()
    {
        V1Secret? login = null;
        await UntilAsync(
            "the login", async () => (login = await Site.Client.GetAsync<V1Secret>("east-plane", Site.Space)) != null);
        foreach ((string key, byte[] value) in login!.Data)
            await File.WriteAllBytesAsync(_folder[key], value);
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
                $"--etcd-servers=https://localhost:{_storePort}", $"--etcd-cafile={_folder["ca.crt"]}",
                $"--etcd-certfile={_folder["tls.crt"]}", $"--etcd-keyfile={_folder["tls.key"]}",
                "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1", $"--secure-port={_apiPort}",
                $"--cert-dir={_folder["api"]}", $"--token-auth-file={_folder["tokens"]}",
                "--service-cluster-ip-range=10.0.0.0/24", "--service-account-issuer=https://kubernetes.default.svc",
                $"--service-account-key-file={_folder["sa.key"]}", "--endpoint-reconciler-type=none",
                $"--service-account-signing-key-file={_folder["sa.key"]}",
            ]);
    }

    /// <returns>The last line that the commands print.</returns>
    private async Task<string> RunAsync(params string[] commands) => (await DocShell.RunAsync(
        commands.Select(command => (command, command)),
        $$$"""
        here() { kubectl --namespace {{{Site.Space}}} "$@"; }
        api() {
          curl -skf --noproxy '*' -m 20 --retry 100 --retry-delay 2 --retry-all-errors \
            -H 'Authorization: Bearer {{{Password}}}' "https://127.0.0.1:{{{_apiPort}}}$1" "${@:2}"
        }
        create() { api /api/v1/namespaces/default/configmaps --json '{"metadata":{"generateName":"'$1'"}}' >&2; }
        """,
        new Dictionary<string, string> { ["HOME"] = _folder.Path, ["KUBECONFIG"] = Site.KubeconfigPath },
        Patience)).Trim().Split('\n')[^1];
}
