using System.Diagnostics;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Model;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Takes one cluster through every planned change that clients must not notice. After each, the history must
/// be linearizable and have every acknowledged write.</summary>
public abstract class RollScenario(ScenarioFixture site, ITestOutputHelper output) : IAsyncDisposable
{
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromMinutes(4);

    /// <summary>The longest time without an acknowledged write while members restart.</summary>
    protected abstract TimeSpan PauseMax { get; }

    /// <summary>The requests per second of each mixed client.</summary>
    protected abstract int ClientRate { get; }

    /// <summary>The puts per second that the upgrade gets besides.</summary>
    protected abstract int PutRate { get; }

    private bool MayBeSlow => PauseMax == TimeSpan.MaxValue;

    [Theory]
    [Seeds(1)]
    public async Task An_upgrade_TLS_a_new_CA_and_a_sleep_lose_no_write(int seed)
    {
        Assert.SkipWhen(ScenarioFixture.IsOutOfReach, "This Kubernetes has no other images of the node.");
        await using ScenarioCluster cluster =
            await ScenarioCluster.CreateAsync(site, "roll", spec => spec.Replicas = 3);
        string[] identity = IdsOf(await cluster.UntilReadyAsync());

        await UnderLoadAsync(cluster, seed, "upgrade", UpgradeAsync, PutRate);
        await UnderLoadAsync(cluster, seed, "TLS on", TurnTlsOnAsync);
        await RotateAuthorityAsync(cluster, seed);
        await UnderLoadAsync(cluster, seed, "TLS off", TurnTlsOffAsync);
        await SleepAndWakeAsync(cluster, seed);

        Assert.Equal(identity, IdsOf(await cluster.GetAsync()));
    }

    public ValueTask DisposeAsync()
    {
        GC.SuppressFinalize(this);
        return site.ReportIfFailedAsync();
    }

    /// <summary>Runs a change that must restart every member.</summary>
    private async Task UnderLoadAsync(
        ScenarioCluster cluster,
        int seed,
        string name,
        Func<ScenarioCluster, ScenarioLoad, Task> change,
        int putsPerSecond = 0)
    {
        HashSet<string> before = [.. cluster.Pods.Select(pod => pod.Uid())];
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed, putsPerSecond, ClientRate);
        long start = Stopwatch.GetTimestamp();

        await change(cluster, load);

        TimeSpan pause = load.LongestPauseSince(start);
        output.WriteLine(
            $"{name}: {load.RateSince(start):f0} writes a second for " +
            $"{Stopwatch.GetElapsedTime(start).TotalSeconds:f0} s, longest pause {pause.TotalMilliseconds:f0} ms");
        output.WriteLine(await load.MustHoldAsync());
        Assert.DoesNotContain(cluster.Pods, pod => before.Contains(pod.Uid()));
        Assert.True(pause < PauseMax, $"{name}: writes paused for {pause}.");
    }

    /// <summary>The snapshot must finish before any pod restarts.</summary>
    private async Task UpgradeAsync(ScenarioCluster cluster, ScenarioLoad load)
    {
        const string Next = OtherBuilds.NextVersion;
        string before = VersionSteps.NameOf((await cluster.GetAsync()).Status.Image!);
        string destination = $$"""{"persistentVolumeClaim":{"claimName":"{{await site.NewClaimAsync("backups")}}"} }""";

        await cluster.ChangeAsync($$"""{"version":"{{Next}}","upgrade":{"destination":{{destination}} } }""");
        V1KvCluster halfway = await cluster.UntilAsync("begin", current => current.Status.Upgrade?.To == Next);
        V1KvCluster ready = await cluster.UntilReadyAsync();

        await load.MustAgreeNowAsync();
        Assert.Equal(before, halfway.Status.Upgrade!.From);
        Assert.Null(ready.Status.Upgrade);
        Assert.All(ready.Status.Members!, line => Assert.Equal(Next, line.Version));
        V1KvSnapshot? taken = await site.Client.GetAsync<V1KvSnapshot>($"{cluster.Name}-before-{Next}", site.Space);
        Assert.NotNull(taken);
        Assert.True(SnapshotReport.IsGood(taken), KubernetesJson.Serialize(taken.Status));
        Assert.All(cluster.Pods, pod => Assert.True(
            pod.CreationTimestamp() >= taken.Status.CompletedAt,
            $"{pod.Name()} is of {pod.CreationTimestamp():O}, the snapshot of {taken.Status.CompletedAt:O}."));
    }

    private async Task TurnTlsOnAsync(ScenarioCluster cluster, ScenarioLoad load)
    {
        await cluster.ChangeAsync("""{"tls":{"client":{"enabled":true},"peer":{"enabled":true}}}""");
        await UntilNamedAsync(cluster, "TlsPreferred");
        cluster.Trust = await EtcdTrust.ReadAsync(site, $"{cluster.Name}-user-tls");
        await MustOnlyUseAsync(cluster, load, "https");
        await PeerPort.MustRejectClientsAsync(cluster);
    }

    private async Task TurnTlsOffAsync(ScenarioCluster cluster, ScenarioLoad load)
    {
        await cluster.ChangeAsync($$"""{"tls":{{Ports.PlainJson}}}""");
        await UntilNamedAsync(cluster, "PlainPreferred");
        cluster.Trust = null;
        await MustOnlyUseAsync(cluster, load, "http");
    }

    /// <summary>No request may be refused, and no pod may restart.</summary>
    private async Task RotateAuthorityAsync(ScenarioCluster cluster, int seed)
    {
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed, clientRate: ClientRate);
        string[] pods = RestartsOf(cluster);
        string old = cluster.Trust!.Authorities;

        await cluster.AnnotateAsync(Names.RotateAuthority, "now");
        await cluster.UntilAsync(
            "show the step of the rotation", current => current.Status.AuthorityRotation is not null);
        await UntilTrustedAsync(cluster, "both CAs", bundle => CountOf(bundle) == 2);
        await UntilTrustedAsync(cluster, "only the new CA", bundle => CountOf(bundle) == 1 && bundle != old);
        await load.MoreAsync(5 * ClientRate, ScenarioCluster.WaitTimeout);

        Assert.Equal(pods, RestartsOf(cluster));
        output.WriteLine(await load.MustHoldAsync());
        Assert.DoesNotContain(load.Refusals, refusal => !MayBeSlow || refusal.Code != StatusCode.DeadlineExceeded);

        static int CountOf(string bundle) => bundle.Split("BEGIN CERTIFICATE").Length - 1;
    }

    /// <summary>Keeps reloading the clients' Secret, like a pod that mounts it.</summary>
    private Task UntilTrustedAsync(ScenarioCluster cluster, string what, Func<string, bool> isSo) => site.UntilAsync(
        $"clients to trust {what}",
        async () => isSo((cluster.Trust = await EtcdTrust.ReadAsync(site, $"{cluster.Name}-user-tls")).Authorities));

    private async Task SleepAndWakeAsync(ScenarioCluster cluster, int seed)
    {
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(cluster, seed);

        await cluster.ChangeAsync("""{"hibernated":true}""");
        await cluster.UntilAsync("sleep", current => ScenarioCluster.IsTrue(current, "Hibernated"));
        await cluster.UntilPodsAsync("stop", pods => pods.Count == 0);
        await cluster.ChangeAsync("""{"hibernated":null}""");
        await cluster.UntilReadyAsync();

        await load.MoreAsync(50, ScenarioCluster.WaitTimeout);
        output.WriteLine(await load.MustHoldAsync());
    }

    private static string[] RestartsOf(ScenarioCluster cluster) =>
    [
        .. cluster.Pods.OrderBy(pod => pod.Name()).Select(pod =>
            $"{pod.Name()} {pod.Uid()} restarted {ScenarioCluster.NodeOf(pod)!.RestartCount} times"),
    ];

    private static string[] IdsOf(V1KvCluster cluster) =>
        [cluster.Status.ClusterId!, .. cluster.Status.Members!.Select(member => $"{member.Name} {member.Id}")];

    /// <summary>The test's clients still use the old kind of connection, so the change must wait for them.</summary>
    private async Task UntilNamedAsync(ScenarioCluster cluster, string mode) => output.WriteLine(
        (await cluster.UntilAsync(
            "name the clients that it waits for",
            current => current.Status.Tls is { Clients.Count: > 0 } tls && tls.Client!.Mode == mode &&
                current.Status.Message!.Contains(tls.Clients[0], StringComparison.Ordinal),
            ChangeLimit)).Status.Message!);

    private async Task MustOnlyUseAsync(ScenarioCluster cluster, ScenarioLoad load, string scheme)
    {
        // An idle connection counts as a client too.
        await load.MoreAsync(5 * ClientRate, ScenarioCluster.WaitTimeout);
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

public sealed class RollScenarios(ScenarioFixture site, ITestOutputHelper output)
    : RollScenario(site, output), IClassFixture<ScenarioFixture>
{
    /// <summary>Other tests compete for the CPU, so the pauses are only printed.</summary>
    protected override TimeSpan PauseMax => TimeSpan.MaxValue;

    protected override int ClientRate => 10;

    protected override int PutRate => 50;
}

[Collection(ScenarioCollection.Name)] // alone, because the pauses are measured
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("It is a test of speed.")]
public sealed class TimedRollScenarios(ScenarioFixture site, ITestOutputHelper output) : RollScenario(site, output)
{
    protected override TimeSpan PauseMax => TimeSpan.FromSeconds(2);

    protected override int ClientRate => 40;

    protected override int PutRate => 500;
}
