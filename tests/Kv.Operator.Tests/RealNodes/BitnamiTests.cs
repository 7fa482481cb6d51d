using System.Security.Cryptography;
using Etcdserverpb;
using Grpc.Core;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Follows docs/migrate/bitnami.md, from a StatefulSet of real etcd with the names, Secrets and tokens of that
/// chart.</summary>
public sealed class BitnamiTests(ITestOutputHelper output) : RealNodeTest
{
    private const string Password = "from-the-chart";

    [RealFact]
    public async Task A_client_keeps_its_address_token_watch_and_lease()
    {
        RealEtcd.MustBeThere();
        await ApplyAsync(Release());
        await KubectlAsync("rollout", "status", "statefulset/etcd", "--timeout=3m");
        using var channels = new MemberChannels(TimeProvider.System);
        CallInvoker invoker = channels.For(await AddressAsync());
        await using var client = new LoyalClient(invoker, await EnableAsync(invoker));
        await client.StartAsync();
        string[] page =
        [
            .. DocCommand.All.Where(each => each.Document == "docs/migrate/bitnami.md" && each.Text.StartsWith('k'))

                // The operator of this test runs outside the cluster, and does not use its DNS.
                .Select(each => each.Text.Replace("etcd-0.etcd-headless.NAMESPACE.svc.cluster.local", "$FIRST")),
        ];
        await MustListAllObstaclesAsync(page);

        await RunAsync(page);
        int writes = client.Acknowledged + 200;
        await UntilAsync("more writes and their events", () => Task.FromResult(client.HasWatched(writes)));

        await client.MustHaveLostNothingAsync(writes);
        V1KvCluster heir = (await Site.Client.GetAsync<V1KvCluster>("heir", Site.Space))!;
        Assert.Equal((3, 0), (heir.Status.ReadyReplicas, heir.Status.Adoption!.ForeignMembers!.Count));
        output.WriteLine($"{writes} writes, longest pause {client.LongestPause.TotalMilliseconds:f0} ms");
    }

    private async Task MustListAllObstaclesAsync(string[] page)
    {
        string wrong = page.Single(each => each.StartsWith("kubectl apply", StringComparison.Ordinal))
            .Replace("secretName: heir-auth\n", "secretName: etcd\n").Replace("jwt: { secretName: heir-auth }", "");
        await RunAsync(wrong.Replace("{ name: heir }", "{ name: wrong }"));
        await UntilAsync("both obstacles", async () =>
            (await Site.Client.GetAsync<V1KvCluster>("wrong", Site.Space))!.Status.Adoption?.Obstacles is
                [var token, var service] && token.Contains("JWTs (RS256)") && service.Contains(Names.HandOverTo));
        await KubectlAsync("delete", "kvc/wrong");
    }

    private async Task<Metadata> EnableAsync(CallInvoker invoker)
    {
        var auth = new Auth.AuthClient(invoker);
        await UntilAsync("the Service to lead to etcd", async () => await Record.ExceptionAsync(async () =>
            await auth.AuthStatusAsync(new(), deadline: DateTime.UtcNow.AddSeconds(2))) is null);
        await auth.UserAddAsync(new() { Name = "root", Password = Password });
        await auth.UserGrantRoleAsync(new() { User = "root", Role = "root" });
        await auth.AuthEnableAsync(new());
        AuthenticateResponse login = await auth.AuthenticateAsync(new() { Name = "root", Password = Password });
        return new() { { "token", login.Token } };
    }

    // The test is outside the pod network, so it reaches the Service at a node's port.
    private async Task<MemberEndpoint> AddressAsync()
    {
        string node = await KubectlAsync("get", "pod/etcd-0", "-o", "jsonpath={.status.hostIP}");
        string port = await KubectlAsync("get", "service/etcd", "-o", "jsonpath={.spec.ports[0].nodePort}");
        return new MemberEndpoint("etcd", new Uri($"http://{node}:{port}"), node);
    }

    private async Task RunAsync(params string[] commands)
    {
        using var home = new TempDirectory();
        await DocShell.RunAsync(
            commands.Select(command => (command, command)),
            """kubectl() { command kubectl --namespace "$SPACE" "$@"; }""",
            new Dictionary<string, string>
            {
                ["HOME"] = home.Path,
                ["KUBECONFIG"] = RealCluster.Kubeconfig,
                ["SPACE"] = Site.Space,
                ["FIRST"] = (await Site.Client.GetAsync<V1Pod>("etcd-0", Site.Space))!.Status.PodIP!,
            },
            TimeSpan.FromMinutes(6));
    }

    private string Release()
    {
        using var key = RSA.Create(2048);
        string domain = $"etcd-headless.{Site.Space}.svc.cluster.local";
        string all = string.Join(',', Enumerable.Range(0, 3).Select(n => $"etcd-{n}=http://etcd-{n}.{domain}:2380"));
        const string Ports = "[{ name: client, port: 2379, targetPort: client }, { name: peer, port: 2380 }]";
        return $$"""
            { apiVersion: v1, kind: Secret, metadata: { name: etcd }, stringData: { etcd-root-password: {{Password}} } }
            ---
            apiVersion: v1
            kind: Secret
            metadata: { name: etcd-jwt-token }
            stringData: { jwt-token.pem: "{{key.ExportRSAPrivateKeyPem().Replace("\n", "\\n")}}" }
            ---
            apiVersion: v1
            kind: Service
            metadata: { name: etcd }
            spec: { type: NodePort, selector: { app: etcd }, ports: {{Ports}} }
            ---
            apiVersion: v1
            kind: Service
            metadata: { name: etcd-headless }
            spec: { clusterIP: None, publishNotReadyAddresses: true, selector: { app: etcd }, ports: {{Ports}} }
            ---
            apiVersion: apps/v1
            kind: StatefulSet
            metadata: { name: etcd }
            spec:
              replicas: 3
              serviceName: etcd-headless
              podManagementPolicy: Parallel
              selector: { matchLabels: { app: etcd } }
              template:
                metadata: { labels: { app: etcd } }
                spec:
                  terminationGracePeriodSeconds: 2
                  volumes:
                    - { name: data, emptyDir: {} }
                    - { name: token, secret: { secretName: etcd-jwt-token } }
                    - { name: program, hostPath: { path: {{RealEtcd.Program}} } }
                  containers: [{{Container(domain, all)}}]
            """;
    }

    private static string Container(string domain, string all) => $$"""
        { name: etcd, image: "localhost/pause:1", command: [/opt/etcd],
          ports: [{ name: client, containerPort: 2379 }],
          readinessProbe: { httpGet: { path: /health, port: client }, periodSeconds: 2 },
          env: [
            { name: ETCD_NAME, valueFrom: { fieldRef: { fieldPath: metadata.name } } },
            { name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }],
          args: [
            --data-dir=/data/etcd, "--initial-cluster={{all}}",
            "--listen-client-urls=http://0.0.0.0:2379", "--listen-peer-urls=http://0.0.0.0:2380",
            "--advertise-client-urls=http://$(POD_IP):2379",
            "--initial-advertise-peer-urls=http://$(ETCD_NAME).{{domain}}:2380",
            "--auth-token=jwt,priv-key=/token/jwt-token.pem,sign-method=RS256,ttl=10m"],
          volumeMounts: [
            { name: data, mountPath: /data }, { name: token, mountPath: /token },
            { name: program, mountPath: /opt/etcd }] }
        """.Replace('\n', ' ');
}
