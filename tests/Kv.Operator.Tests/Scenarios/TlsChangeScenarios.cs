using System.Diagnostics;
using System.Text;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

[Collection(ScenarioCollection.Name)] // alone, because the pauses are measured
[Kubernetes(KubernetesAttribute.Real)]
public sealed class TlsChangeScenarios(ScenarioFixture site, ITestOutputHelper output)
{
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromMinutes(4);

    [Theory]
    [Seeds(1)]
    public async Task TLS_goes_on_and_off_and_the_cluster_sleeps_and_wakes_without_losing_a_write(int seed)
    {
        ScenarioCluster cluster = await site.SharedClusterAsync();
        string[] identity = IdsOf(await cluster.GetAsync());
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);
        long start = Stopwatch.GetTimestamp();

        await cluster.ChangeAsync("""{"tls":{"client":{"requireClientCertificate":true},"peer":{}}}""");
        await UntilNamedAsync(cluster, "TlsPreferred");
        V1Secret secret = (await site.Client.GetAsync<V1Secret>($"{cluster.Name}-user-tls", site.Space))!;
        string Text(string key) => Encoding.UTF8.GetString(secret.Data![key]);
        cluster.Trust = new TlsCredentials(Text("ca.crt"), Text("tls.crt"), Text("tls.key"));
        await MustOnlyUseAsync(cluster, load, "https");

        await cluster.ChangeAsync("""{"tls":null}""");
        await UntilNamedAsync(cluster, "PlainPreferred");
        cluster.Trust = null;
        await MustOnlyUseAsync(cluster, load, "http");
        TimeSpan pause = load.LongestPauseSince(start);
        output.WriteLine($"on and off in {Stopwatch.GetElapsedTime(start)}, longest pause {pause}");
        Assert.InRange(pause, TimeSpan.Zero, TimeSpan.FromSeconds(2));

        await cluster.ChangeAsync("""{"hibernated":true}""");
        await cluster.UntilAsync("sleep", current => ScenarioCluster.IsTrue(current, "Hibernated"));
        await cluster.UntilPodsAsync("stop", pods => pods.Count == 0);
        await cluster.ChangeAsync("""{"hibernated":null}""");
        Assert.Equal(identity, IdsOf(await cluster.UntilReadyAsync()));
        await load.MoreAsync(50, TimeSpan.FromSeconds(20));
        output.WriteLine(await load.MustHoldAsync());
    }

    private static string[] IdsOf(V1KvCluster cluster) =>
        [cluster.Status.ClusterId!, .. cluster.Status.Members!.Select(member => $"{member.Name} {member.Id}")];

    /// <summary>The test's clients still use the old kind of connection, so the change must wait for them.</summary>
    private async Task UntilNamedAsync(ScenarioCluster cluster, string mode) => output.WriteLine(
        (await cluster.UntilAsync(
            "name the clients that it waits for",
            current => current.Status.Tls is { Clients.Count: > 0 } tls && tls.Client!.Mode == mode &&
                current.Status.Message!.Contains(tls.Clients[0], StringComparison.Ordinal),
            ChangeLimit)).Status.Message!);

    private static async Task MustOnlyUseAsync(ScenarioCluster cluster, ScenarioLoad load, string scheme)
    {
        // An idle connection counts as a client too.
        await load.MoreAsync(200, ScenarioCluster.WaitTimeout);
        await cluster.UntilPodsAsync("run", _ => cluster.Running().Count == 3);
        cluster.Running().ToList().ForEach(cluster.Channels.CloseOtherScheme);
        await cluster.UntilReadyAsync(ChangeLimit);
        Assert.All(await cluster.Guard.ListAsync(), member => Assert.All(
            member.ClientUrls.Append(member.PeerUrl), url => Assert.Equal(scheme, new Uri(url).Scheme)));
        using var client = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        foreach (int port in new[] { 2379, 2380 })
        {
            Uri plain = new UriBuilder("http", cluster.Serving()[0].Address.Host, port, "/version").Uri;
            Assert.Equal(scheme == "http", await Record.ExceptionAsync(() => client.GetStringAsync(plain)) is null);
        }
    }
}
