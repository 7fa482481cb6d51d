using System.Text;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Tests client and peer TLS with operator-issued certificates.</summary>
[Collection(ScenarioCollection.Name)] // alone, because no request may time out
[Kubernetes(KubernetesAttribute.Real)]
public sealed class TrustScenarios(ScenarioFixture site, ITestOutputHelper output)
{
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(200);

    [Theory]
    [Seeds(1)]
    public async Task CA_rotation_causes_no_failed_request_and_no_restart(int seed)
    {
        site.Operator.Start();
        await using ScenarioCluster cluster = await ScenarioCluster.CreateAsync(site, "trust", spec =>
        {
            spec.Replicas = 3;
            spec.Tls = new TlsSpec
            {
                Client = new ClientTlsSpec { RequireClientCertificate = true },
                Peer = new PeerTlsSpec(),
            };
        });
        using var stop = new CancellationTokenSource();
        Task following = FollowAsync(cluster, stop.Token);
        await cluster.UntilReadyAsync();
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        string[] pods = Pods(cluster);
        string old = cluster.Trust!.Authorities;

        await cluster.AnnotateAsync(Names.RotateAuthority, "now");
        await cluster.UntilAsync(
            "show the step of the rotation", current => current.Status.AuthorityRotation is not null);
        await UntilAsync(cluster, "trust both", trust => Count(trust) == 2);
        await UntilAsync(cluster, "trust the new one alone", trust => Count(trust) == 1 && trust != old);
        await load.MoreAsync(200, TimeSpan.FromSeconds(20));

        Assert.Equal(pods, Pods(cluster));
        string story = await load.MustHoldAsync();
        output.WriteLine(story);
        Assert.Contains(" 0 without an answer", story, StringComparison.Ordinal);
        await stop.CancelAsync();
        await following;
    }

    // Keeps reloading the client Secret, like a pod that mounts it.
    private static async Task FollowAsync(ScenarioCluster cluster, CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(Look);
        while (!cancellationToken.IsCancellationRequested)
        {
            V1Secret? secret = await cluster.Site.Client.GetAsync<V1Secret>(
                $"{cluster.Name}-user-tls", cluster.Site.Space, CancellationToken.None);
            if (secret?.Data is { } data)
            {
                string Text(string key) => Encoding.UTF8.GetString(data[key]);
                cluster.Trust = new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
            }

            await timer.WaitForNextTickAsync(CancellationToken.None);
        }
    }

    private static async Task UntilAsync(ScenarioCluster cluster, string what, Func<string, bool> isSo)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (!isSo(cluster.Trust!.Authorities))
        {
            Assert.True(
                TimeProvider.System.GetElapsedTime(start) < ScenarioCluster.WaitTimeout,
                $"{cluster.Name} did not come to {what}.\n{cluster.Site.Log}");
            await timer.WaitForNextTickAsync();
        }
    }

    private static int Count(string authorities) =>
        authorities.Split("BEGIN CERTIFICATE", StringSplitOptions.None).Length - 1;

    private static string[] Pods(ScenarioCluster cluster) =>
    [
        .. cluster.Pods.OrderBy(pod => pod.Name()).Select(pod =>
            $"{pod.Name()} {pod.Uid()} restarted {pod.Status.ContainerStatuses![0].RestartCount} times"),
    ];
}
