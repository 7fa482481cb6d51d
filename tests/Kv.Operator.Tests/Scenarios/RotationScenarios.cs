using System.Net;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.ApiServer;
using Kv.Sandbox.Client;
using Kv.Sandbox.ControlPlane;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Rotates the CA under real clients. The API server reads ca.crt only once, and keeps its connections open
/// with watches.</summary>
[Kubernetes(KubernetesAttribute.Own)]
public sealed class RotationScenarios(ScenarioFixture site) : IClassFixture<ScenarioFixture>, IDisposable
{
    private const string Manifest = """
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: planes }
        spec:
          replicas: 1
          tls: { client: { requireClientCertificate: true, users: [root] }, peer: {} }
          auth: { enabled: true }
        ---
        apiVersion: kvoperator.io/v1
        kind: KvUser
        metadata: { name: plane-a }
        spec:
          cluster: planes
          permissions: [{ prefix: /plane-a/, access: ReadWrite }, { key: compact_rev_key, access: Read }]
        """;

    private const string ConfigMaps = "/api/v1/namespaces/default/configmaps";
    private const string WriterKey = "/plane-a/writer";

    private readonly TempDirectory _folder = new();

    private static string Etcdctl => Path.Combine(Path.GetDirectoryName(RealEtcd.Program)!, "etcdctl");

    public void Dispose() => _folder.Dispose();

    [Fact]
    public async Task An_API_server_and_a_client_with_a_mounted_Secret_write_through_a_rotation_without_a_restart()
    {
        RealEtcd.MustBeThere();
        await site.Kubectl.RunWithAsync(Manifest, "apply", "-n", site.Space, "-f", "-");
        await using var cluster = new ScenarioCluster(site, "planes");
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        await UserClient.UntilAsync(site, "plane-a");
        TlsCredentials before = cluster.Trust = await ReadRootAsync();
        UserClient withCopy = await UserClient.OfAsync(cluster, "plane-a");
        using SandboxClient api = await StartApiServerAsync();
        await StartPodAsync(
            "writer",
            $"while {Etcdctl} --endpoints=$(ENDPOINTS) --cacert=/etc/store/ca.crt --cert=/etc/store/tls.crt " +
            $"--key=/etc/store/tls.key --dial-timeout=1m --command-timeout=1m put {WriterKey} x; do sleep 0.5; done");
        await site.UntilAsync("the pod to write", async () => await WritesOfPodAsync(cluster) > 0);
        await site.UntilAsync("the first certificate to work", () => CanPutAsync(before));

        // Every write must succeed at its first attempt.
        Task WriteUntilAsync(string what, Func<Task<bool>> isSo) => site.UntilAsync(what, async () =>
        {
            await StoreAsync(api);
            cluster.Trust = await ReadRootAsync();
            return await isSo();
        });

        // A client with a copy of the Secret comes back with its old certificate, and so holds the rotation.
        Task watching = WatchUntilCutAsync(withCopy);
        await cluster.AnnotateAsync(Names.RotateAuthority, "1");
        await WriteUntilAsync("the member to end the old connection", async () =>
        {
            Assert.True(await withCopy.CanWriteAsync("/plane-a/copy"));
            return watching.IsCompleted;
        });
        await watching;
        string status = await new KubectlPlugin(site.KubeconfigPath, site.Space).StatusAsync("planes");
        Assert.Matches(@"(?s)CA rotation, step 2 of 2.*refuse-clients=old-certificates-.*\n  - \d+\.", status);

        await WriteUntilAsync("the rotation to end", async () =>
            (await cluster.GetAsync()).Status.AuthorityRotation is null);
        long written = await WritesOfPodAsync(cluster);
        await WriteUntilAsync("the member to refuse the old CA", async () =>
            !await CanPutAsync(before with { Authorities = cluster.Trust.Authorities }));
        await WriteUntilAsync("the pod to write again", async () => await WritesOfPodAsync(cluster) > written + 1);
        await MustRunAsync("writer");

        // No connection survives this, so the API server must verify the new certificate with its old ca.crt.
        await cluster.KillAsync("planes-0");
        await cluster.UntilPodsAsync("restart", pods =>
            pods.All(pod => ScenarioCluster.NodeOf(pod)?.RestartCount > 0 && ScenarioCluster.IsServing(pod)));
        await UntilStoredAsync(api);
        await MustRunAsync("api");
        foreach (string authorities in new[] { before.Authorities, cluster.Trust.Authorities })
        {
            Assert.True(await CanPutAsync(cluster.Trust with { Authorities = authorities }));
            await Tool.RunAsync(
                new("openssl", [
                    "s_client", "-verify_return_error", "-CAfile", _folder["ca.crt"], "-cert", _folder["tls.crt"],
                    "-key", _folder["tls.key"], "-connect", await FindServiceAsync()]),
                ScenarioCluster.WaitTimeout);
        }
    }

    private static Task<JsonObject> StoreAsync(SandboxClient api) =>
        api.CreateAsync(ConfigMaps, new() { ["metadata"] = new JsonObject { ["generateName"] = "write-" } });

    private static async Task<long> WritesOfPodAsync(ScenarioCluster cluster)
    {
        var request = new RangeRequest { Key = ByteString.CopyFromUtf8(WriterKey) };
        RangeResponse found =
            await cluster.AskAsync(calls => new KV.KVClient(calls).RangeAsync(request), ScenarioCluster.WaitTimeout);
        return found.Kvs.Sum(each => each.Version);
    }

    private static async Task WatchUntilCutAsync(UserClient client)
    {
        using var watch = new Watch.WatchClient(client.Invoker).Watch();
        await watch.RequestStream.WriteAsync(
            new() { CreateRequest = new() { Key = ByteString.CopyFromUtf8("/plane-a/quiet") } });
        Assert.True(await watch.ResponseStream.MoveNext());
        Assert.False(watch.ResponseStream.Current.Canceled);
        await Assert.ThrowsAsync<RpcException>(watch.ResponseStream.MoveNext);
    }

    private Task<TlsCredentials> ReadRootAsync() => EtcdTrust.ReadAsync(site, "planes-user-root-tls");

    private async Task<string> FindServiceAsync() =>
        $"{(await site.Client.GetAsync<V1Service>("planes", site.Space))!.Spec.ClusterIP}:2379";

    private Task UntilStoredAsync(SandboxClient api) => site.UntilAsync("the API server to store an object", async () =>
        await Record.ExceptionAsync(() => StoreAsync(api)) is null);

    /// <summary>Writes these credentials into the test's folder, and tries them with etcd's own client.</summary>
    private async Task<bool> CanPutAsync(TlsCredentials credentials)
    {
        await File.WriteAllTextAsync(_folder["ca.crt"], credentials.Authorities);
        await File.WriteAllTextAsync(_folder["tls.crt"], credentials.Certificate);
        await File.WriteAllTextAsync(_folder["tls.key"], credentials.Key);
        string[] arguments =
        [
            $"--endpoints={await FindServiceAsync()}", $"--cacert={_folder["ca.crt"]}",
            $"--cert={_folder["tls.crt"]}", $"--key={_folder["tls.key"]}", "put", "key", "value",
        ];
        return (await Tool.TryAsync(new(Etcdctl, arguments), ScenarioCluster.WaitTimeout)).Code == 0;
    }

    /// <summary>Starts an API server with the flags from the manual, and returns its administrator's client.</summary>
    private async Task<SandboxClient> StartApiServerAsync()
    {
        using var certificate = ServerCertificate.Create(IPAddress.Loopback);
        var url = new Uri($"https://127.0.0.1:{TestPorts.Next(IPAddress.Loopback)}");
        var files = ControlFiles.Write(
            Directory.CreateDirectory(_folder["api"]).FullName,
            certificate,
            url,
            [("admin", new("admin", ["system:masters"]))]);
        await StartPodAsync(
            "api",
            $"exec {UpstreamControlPlane.Folder}/kube-apiserver --bind-address=127.0.0.1 --secure-port={url.Port} " +
            $"--advertise-address=127.0.0.1 --endpoint-reconciler-type=none --token-auth-file={files.Tokens} " +
            $"--tls-cert-file={files.Certificate} --tls-private-key-file={files.Key} --service-account-issuer=own " +
            $"--service-account-key-file={files.Key} --service-account-signing-key-file={files.Key} " +
            $"--service-cluster-ip-range=10.200.0.0/24 {DocPage.Blocks("docs/applications.md", "text")[0]}"
                .Replace('\n', ' '));
        var api = new SandboxClient(url, certificate.AuthorityPem, "admin");
        await UntilStoredAsync(api);
        return api;
    }

    /// <summary>Runs a script in a pod that mounts the user's Secret, and that is never restarted.</summary>
    private Task<V1Pod> StartPodAsync(string name, string script)
    {
        site.Images.Add("shell", "");
        var endpoints = new V1EnvVarSource { SecretKeyRef = new() { Name = "plane-a", Key = "endpoints" } };
        var container = new V1Container
        {
            Name = name,
            Image = "shell",
            Command = ["/bin/sh", "-c", script],
            Env = [new() { Name = "ENDPOINTS", ValueFrom = endpoints }],
            VolumeMounts = [new() { Name = "store", MountPath = "/etc/store" }],
        };
        return site.Client.CreateAsync(new V1Pod
        {
            Metadata = new() { Name = name, NamespaceProperty = site.Space },
            Spec = new()
            {
                RestartPolicy = "Never",
                TerminationGracePeriodSeconds = 1,
                Containers = [container],
                Volumes = [new() { Name = "store", Secret = new() { SecretName = "plane-a" } }],
            },
        });
    }

    private async Task MustRunAsync(string pod) =>
        Assert.Equal("Running", (await site.Client.GetAsync<V1Pod>(pod, site.Space))!.Status.Phase);
}
