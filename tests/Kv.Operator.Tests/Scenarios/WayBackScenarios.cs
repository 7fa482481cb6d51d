using System.Diagnostics;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Follows "Move back to etcd" in docs/migrate/from-etcd.md, with the real etcd and etcdctl.</summary>
[OutsideGate("MixedClusterTests moves a cluster back to etcd under load.")]
public sealed class WayBackScenarios(ScenarioFixture site, ITestOutputHelper output) : IClassFixture<ScenarioFixture>
{
    private static readonly TimeSpan WritesWithin = TimeSpan.FromSeconds(30);

    private readonly string _service = site.NextName("etcd");
    private readonly EtcdTrust _authority = new(site);

    [Theory]
    [Seeds(1)]
    public async Task A_cluster_moves_back_to_etcd_under_load_and_loses_no_write(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsForeign, "There is no image of etcd that this Kubernetes is sure to have.");
        RealEtcd.MustBeThere();
        site.Operator.Start();
        string name = site.NextName("ex");
        await _authority.KeepForMembersAsync(name, name);
        var peers = new PeerTlsSpec
        {
            Issuer = CertificateIssuer.Secret,
            SecretName = name,
            AllowedHosts = [.. Enumerable.Range(0, 4).Select(number => HostOf($"{_service}-{number}"))],
        };

        // The cluster begins as an etcd, and so has that etcd's cluster version.
        string first = $"{_service}-3";
        await _authority.KeepAsync(first, [HostOf(first)]);
        MemberEndpoint origin = await StartAsync(first, $"{first}={PeerUrlOf(first)}", "new");
        var source = new EtcdSource { Endpoints = [$"http://{origin.Address.Authority}"], Finalize = true };
        await using ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(site, name, spec =>
            (spec.Tls, spec.Bootstrap) = (new TlsSpec { Peer = peers }, new BootstrapSpec { FromEtcd = source }));
        try
        {
            await cluster.UntilAsync("be adopted", current => ScenarioCluster.IsTrue(current, "Adopted"));
            await site.Kubectl.RunAsync("delete", "pod", first, "-n", site.Space);
            await cluster.UntilReadyAsync();
            await cluster.UntilPodsAsync("serve", pods => pods.Count(ScenarioCluster.IsServing) == 3);
            await MoveAsync(cluster, seed);
        }
        finally
        {
            await site.Kubectl.RunAsync("delete", "pods,services", "-n", site.Space, "-l", $"app={_service}");
        }
    }

    private async Task MoveAsync(ScenarioCluster cluster, int seed)
    {
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        await load.MoreAsync(50, WritesWithin);
        await cluster.ChangeAsync("""{"paused":true}""");
        await cluster.UntilAsync("be paused", current => current.Status.ObservedGeneration == current.Generation());
        IReadOnlyList<MemberEndpoint> ours = cluster.Serving();
        MemberEndpoint[] etcds = [];
        cluster.Others = () => etcds;
        for (int number = 0; number < 3; number++)
        {
            etcds = [.. etcds, await JoinAsync(ours, $"{_service}-{number}")];
            await load.MustAgreeNowAsync();
        }

        await EtcdctlAsync([.. ours, .. etcds], "move-leader", await IdOfAsync(etcds, etcds[0].Member));
        foreach (MemberEndpoint member in ours)
        {
            await EtcdctlAsync(etcds, "member", "remove", await IdOfAsync(etcds, member.Member));
            await load.MoreAsync(50, WritesWithin);
        }

        await site.Kubectl.RunAsync("delete", "kvc", cluster.Name, "-n", site.Space);
        await cluster.UntilPodsAsync("be deleted", pods => pods.Count == 0);
        await load.MoreAsync(50, WritesWithin);
        Assert.Equal(
            etcds.Select(each => each.Member), (await cluster.Guard.ListAsync()).Select(each => each.Name).Order());
        output.WriteLine(await load.MustHoldAsync());
    }

    private async Task<MemberEndpoint> JoinAsync(IReadOnlyList<MemberEndpoint> ours, string name)
    {
        await _authority.KeepAsync(name, [HostOf(name)]);
        string added = await EtcdctlAsync(ours, "member", "add", name, "--learner", $"--peer-urls={PeerUrlOf(name)}");
        string members = added.Split("ETCD_INITIAL_CLUSTER=\"")[1].Split('"')[0];
        MemberEndpoint etcd = await StartAsync(name, members, "existing");
        await EtcdctlAsync(ours, "member", "promote", added.Split(' ', StringSplitOptions.RemoveEmptyEntries)[1]);
        await EtcdctlAsync([etcd], "endpoint", "health");
        return etcd;
    }

    private async Task<MemberEndpoint> StartAsync(string name, string members, string state)
    {
        await site.Kubectl.RunWithAsync(Manifest(name, members, state), "apply", "-n", site.Space, "-f", "-");
        await site.Kubectl.RunAsync("wait", "--for=condition=Ready", $"pod/{name}", "-n", site.Space);
        string address = (await site.Client.GetAsync<V1Pod>(name, site.Space))!.Status.PodIP!;
        return new MemberEndpoint(name, new Uri($"http://{address}:2379"), address);
    }

    private string PeerUrlOf(string name) => $"https://{HostOf(name)}:2380";

    private string HostOf(string name) => $"{name}.{_service}.{site.Space}.svc.cluster.local";

    private static async Task<string> IdOfAsync(IEnumerable<MemberEndpoint> members, string name) =>
        (await EtcdctlAsync(members, "member", "list")).Split('\n')
            .Single(line => line.Contains($", {name},", StringComparison.Ordinal)).Split(',')[0];

    // Membership changes are refused until the members are connected and the learner has caught up.
    private static async Task<string> EtcdctlAsync(IEnumerable<MemberEndpoint> members, params string[] words)
    {
        string endpoints = string.Join(',', members.Select(each => each.Address.Authority));
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(500));
        while (true)
        {
            (int code, string printed, string error) = await Tool.TryAsync(
                new ProcessStartInfo("etcdctl", [$"--endpoints={endpoints}", "--command-timeout=30s", .. words]),
                ScenarioCluster.WaitTimeout);
            if (code == 0)
                return printed;
            Assert.True(
                Stopwatch.GetElapsedTime(start) < ScenarioCluster.WaitTimeout, $"{string.Join(' ', words)}: {error}");
            await timer.WaitForNextTickAsync();
        }
    }

    private string Manifest(string name, string members, string state) => $$"""
        apiVersion: v1
        kind: Service
        metadata: { name: {{_service}}, labels: { app: {{_service}} } }
        spec:
          clusterIP: None
          publishNotReadyAddresses: true
          selector: { app: {{_service}} }
          ports: [{ name: peer, port: 2380 }]
        ---
        apiVersion: v1
        kind: Pod
        metadata: { name: {{name}}, labels: { app: {{_service}} } }
        spec:
          hostname: {{name}}
          subdomain: {{_service}}
          terminationGracePeriodSeconds: 2
          volumes: [{ name: data, emptyDir: {} }, { name: tls, secret: { secretName: {{name}} } }]
          containers:
            - name: etcd
              image: {{RealEtcd.Image}}
              env: [{ name: POD_IP, valueFrom: { fieldRef: { fieldPath: status.podIP } } }]
              volumeMounts: [{ name: data, mountPath: /var/lib/etcd }, { name: tls, mountPath: /etc/etcd-tls }]
              args:
                - --name={{name}}
                - --data-dir=/var/lib/etcd/data
                - --listen-client-urls=http://$(POD_IP):2379
                - --advertise-client-urls=http://$(POD_IP):2379
                - --listen-peer-urls=https://$(POD_IP):2380
                - --peer-cert-file=/etc/etcd-tls/tls.crt
                - --peer-key-file=/etc/etcd-tls/tls.key
                - --peer-trusted-ca-file=/etc/etcd-tls/ca.crt
                - --initial-advertise-peer-urls={{PeerUrlOf(name)}}
                - --initial-cluster={{members}}
                - --initial-cluster-state={{state}}
        """;
}
