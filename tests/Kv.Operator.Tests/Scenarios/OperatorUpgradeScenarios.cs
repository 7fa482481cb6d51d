using System.Diagnostics;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>The operator takes over clusters whose pods are as release 10.0.0 made them. Their peer ports accept the
/// certificates of clients, so it restarts the members.</summary>
[OutsideGate("RollScenarios checks that peer ports reject clients, and ExposureTests simulates the change.")]
public sealed class OperatorUpgradeScenarios(ScenarioFixture site, ITestOutputHelper output)
    : IClassFixture<ScenarioFixture>, IAsyncDisposable
{
    private const string Required = "requireClientCertificate: true";
    private const string Managed = "issuer: CertManager, issuerRef: { name: ours }";
    private const string Own = "issuer: Secret, secretName: NAME";

    private static readonly string[] Issuers =
    [
        $$"""tls: { client: { {{Required}} }, peer: {} }""",
        $$"""tls: { client: { {{Managed}}, {{Required}} }, peer: { {{Managed}} } }""",
        $$"""tls: { client: { {{Own}}, {{Required}} }, peer: { {{Own}} } }""",
    ];

    private readonly EtcdTrust _authority = new(site);
    private readonly List<ScenarioCluster> _clusters = [];

    [Theory]
    [Seeds(1)]
    public async Task The_peer_ports_close_while_clients_keep_writing(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, "The test stands in for cert-manager.");
        await CreateAsync(Issuers);
        await site.Operator.KillAsync();
        await Task.WhenAll(_clusters.Select(RecreatePodsAsEarlierAsync));
        foreach (ScenarioCluster cluster in _clusters)
            Assert.True(await PeerPort.AnswersAsync(cluster.Serving()[0]));
        ScenarioLoad[] loads =
            await Task.WhenAll(_clusters.Select(each => ScenarioLoad.StartAsync(each, seed)));

        var upgrades = Task.WhenAll(_clusters.Zip(loads, MustKeepServingAsync));
        site.Operator.Start();
        await upgrades;

        await Task.WhenAll(_clusters.Select(PeerPort.MustRejectClientsAsync));
    }

    public async ValueTask DisposeAsync()
    {
        site.Operator.Start();
        await Task.WhenAll(_clusters.Select(each => each.DisposeAsync().AsTask()));
        if (_clusters.Count > 0) // The test was not skipped, so the CRD is its own.
            await site.Kubectl.RunAsync("delete", "crd/certificates.cert-manager.io");
    }

    /// <summary>Removes the settings that earlier operators did not give a pod.</summary>
    internal static void MakeEarlier(V1Pod pod)
    {
        V1Container node = pod.Spec.Containers![0];
        node.Args = [.. node.Args!.Where(each => !each.StartsWith("--peer-cert-allowed", Ordinal))];
        node.Env = [.. node.Env!.Where(each => !each.Name.StartsWith("ETCDCTL_", Ordinal))];
    }

    private async Task CreateAsync(string[] specs)
    {
        await site.Kubectl.RunWithAsync(CertManagerTests.Definition, "apply", "-f", "-");
        await site.Kubectl.RunAsync("wait", "--for=condition=Established", "crd/certificates.cert-manager.io");
        foreach (string text in specs)
        {
            string name = site.NextName("earlier");
            await _authority.KeepForMembersAsync(name, name);
            TlsSpec? tls = KubernetesYaml.Deserialize<KvClusterSpec>(text.Replace("NAME", name, Ordinal)).Tls;
            _clusters.Add(await ScenarioCluster.CreateNamedAsync(site, name, spec => spec.Tls = tls));
        }

        using var stop = new CancellationTokenSource(ScenarioCluster.WaitTimeout);
        Task issuing = CertManagerTests.IssueAsync(
            site, IssuedCertificate.MakeAuthority("test", DateTimeOffset.UtcNow, TimeSpan.FromDays(1)), stop.Token);
        await Task.WhenAll(_clusters.Select(ConnectAsync));
        await stop.CancelAsync();
        await issuing;
    }

    private async Task ConnectAsync(ScenarioCluster cluster)
    {
        V1KvCluster begun = await cluster.UntilAsync("form", current => current.Status.ClusterId is not null);
        cluster.Trust = begun.Spec.Tls!.Client!.Issuer == CertificateIssuer.Secret
            ? _authority.Client
            : await EtcdTrust.ReadAsync(site, $"{cluster.Name}-user-tls");
        await cluster.UntilReadyAsync();
    }

    private async Task RecreatePodsAsEarlierAsync(ScenarioCluster cluster)
    {
        V1Pod[] pods = [.. cluster.Pods.Select(KubernetesJson.Clone)];
        await Task.WhenAll(pods.Select(pod => site.Client.DeleteAsync<V1Pod>(pod.Name(), site.Space)));
        await cluster.UntilPodsAsync("end", left => left.Count == 0);
        foreach (V1Pod pod in pods)
        {
            MakeEarlier(pod);
            var metadata = new V1ObjectMeta
            {
                Name = pod.Name(),
                NamespaceProperty = site.Space,
                Labels = pod.Metadata.Labels,
                Annotations = pod.Metadata.Annotations,
                OwnerReferences = pod.Metadata.OwnerReferences,
            };
            await site.Client.CreateAsync(new V1Pod { Metadata = metadata, Spec = pod.Spec });
        }

        await cluster.UntilPodsAsync("serve", found => found.Count(ScenarioCluster.IsServing) == pods.Length);
    }

    private async Task MustKeepServingAsync(ScenarioCluster cluster, ScenarioLoad started)
    {
        await using ScenarioLoad load = started;
        long start = Stopwatch.GetTimestamp();
        string[] before = [.. cluster.Pods.Select(pod => pod.Uid())];

        await cluster.UntilAsync("be ready with new pods", current =>
            ScenarioCluster.IsReady(current) && current.Status.Conditions!.Any(each => each.Type == "Open") &&
            cluster.Pods.Count(pod => !before.Contains(pod.Uid()) && ScenarioCluster.IsServing(pod)) == before.Length);
        await load.MoreAsync(50, ScenarioCluster.WaitTimeout);

        TimeSpan pause = load.LongestPauseSince(start);
        output.WriteLine($"longest pause {pause.TotalMilliseconds:f0} ms in {await load.MustHoldAsync()}");

        // A member that stops may drop a request, but none may reject a client.
        Assert.All(load.Refusals, each =>
        {
            Assert.True(each.Code is StatusCode.Unavailable or StatusCode.DeadlineExceeded, $"{each}");
            Assert.DoesNotContain("certificate", each.Detail, OrdinalIgnoreCase);
        });
    }
}
