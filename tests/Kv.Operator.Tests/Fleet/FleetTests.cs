using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Tests.Plugin;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.ApiServer;
using Kv.Sandbox.Client;
using Kv.Testing;

namespace Kv.Operator.Tests.Fleet;

/// <summary>Runs the operator's process against many clusters with the production values and simulated members.
/// docs/reference/performance.md has the command that measures its figures with this.</summary>
[CollectionDefinition(nameof(FleetTests), DisableParallelization = true)]
[Collection(nameof(FleetTests))]
[OutsideGate("It is a test of scale.")]
public sealed class FleetTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const long MemoryLimit = 512L << 20;
    private const double RequestsPerSecondMax = 30;
    private const string Requests = "rest_client_requests_total";

    private static readonly string[] Conditions = ["Ready", "BackupReady", "ArchiveReady", "ArchiveVerified"];
    private static readonly int Clusters = Setting("KV_FLEET_CLUSTERS", 30);
    private static readonly TimeSpan Window = TimeSpan.FromSeconds(Setting("KV_FLEET_SECONDS", 30));
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2) + TimeSpan.FromSeconds(2 * Clusters);

    private readonly SharedApiServer _api = new(); // Its own, because the operator watches all namespaces.
    private readonly TempDirectory _folder = new();
    private readonly CancellationTokenSource _stop = new();
    private readonly RuntimeMetrics _metrics = new();
    private KubernetesApiClient _client = null!;
    private FleetMembers _members = null!;
    private Task _kubelet = Task.CompletedTask;

    private string ConfigFile => _folder["kubeconfig"];

    [Fact]
    public async Task A_fleet_at_rest_takes_few_requests_and_its_repairs_do_not_wait()
    {
        await FormAsync();
        await using var running = new OperatorProcess(ConfigFile, MemoryLimit, "--qps=200");
        await UntilAsync(running, "it leads", async () => await running.SumAsync("workqueue_adds_total") > 0);
        long start = Stopwatch.GetTimestamp();
        Report("Pod created again while it reads all clusters, s", await RepairAsync(Clusters - 1));
        await UntilAsync(running, "it has read all clusters", () => HasReadAllAsync(running));
        Report("Reading all clusters after a start, s", Stopwatch.GetElapsedTime(start).TotalSeconds);
        Report("Its requests for each cluster", (await running.SumAsync(Requests) ?? 0) / Clusters);

        double perSecond = await MeasureRestAsync(running);

        Report("Peak resident memory so far, MiB", running.PeakBytes >> 20);
        Report("Pod created again, s", await RepairAsync(0));
        Report("Archiver created again, s", await RepairAsync(1, ArchiverPod.Label));
        await HangTenthAsync();
        Report("Pod created again while a tenth of the clusters hang, s", await RepairAsync(Clusters - 2));
        Report("Peak resident memory, MiB", running.PeakBytes >> 20);
        Assert.True(running.FirstError is null, running.FirstError);
        Assert.InRange(perSecond, 0, RequestsPerSecondMax);
        Assert.InRange(running.PeakBytes, 0, MemoryLimit);
    }

    [Fact]
    public async Task The_plugin_lists_the_fleet_with_two_requests()
    {
        await FormAsync();

        // At this level, kubectl logs the URL of each request.
        using var kubectl = new ScriptedKubectl(
            $"{ScriptedKubectl.Real(ConfigFile)} --cache-dir=cache --v=6 \"$@\" 2>> log");
        long start = Stopwatch.GetTimestamp();
        (_, string shown, string error) = await kubectl.RunPluginAsync("status --all-namespaces");
        double seconds = Stopwatch.GetElapsedTime(start).TotalSeconds;

        int requests = Regex.Count(kubectl.Read("log"), @"GET.*https://\S*/v1/\w");
        Report("kubectl kv status --all-namespaces, s", seconds);
        Report("Its requests for objects", requests);
        Assert.True(Regex.Count(shown, @"(?m)^team\d+/kv\d+ .* 3/3 ") == Clusters, shown + error);
        Assert.Equal(2, requests);
    }

    /// <summary>Together, the annotations are larger than the operator's heap under the chart's limit.</summary>
    [Fact]
    public async Task Large_annotations_take_none_of_its_memory_and_survive_its_writes()
    {
        const long ChartLimit = 256L << 20;
        string large = new('x', 250_000);
        for (int number = 0; number < 450; number++)
        {
            var user = new V1KvUser
            {
                Metadata = new() { Name = $"user-{number}", NamespaceProperty = "default" },
                Spec = new() { Cluster = "absent", Permissions = [new() { Prefix = "/", Access = KeyAccess.Read }] },
            };
            user.SetAnnotation("example.com/large", large);
            await _client.CreateAsync(user);
        }

        await using var running = new OperatorProcess(ConfigFile, ChartLimit);
        V1KvUser? first = null;
        await UntilAsync(running, "it reports on a user", async () =>
            (first = await _client.GetAsync<V1KvUser>("user-0", "default"))?.Status.Conditions is not null);

        Assert.Equal(large, first.GetAnnotation("example.com/large"));
        Assert.InRange(running.PeakBytes, 0, ChartLimit);
    }

    [Fact]
    public async Task The_status_page_can_be_turned_off()
    {
        await using var running = new OperatorProcess(ConfigFile, MemoryLimit, "--status-page=false");
        await UntilAsync(running, "it serves", async () => await running.SumAsync("workqueue_depth") is not null);

        using HttpResponseMessage? page = await running.GetAsync("/");
        using HttpResponseMessage? events = await running.GetAsync("/events");

        Assert.Equal((HttpStatusCode.NotFound, HttpStatusCode.NotFound), (page?.StatusCode, events?.StatusCode));
    }

    public async ValueTask InitializeAsync()
    {
        await _api.StartedAsync();
        await _api.ClustersDefinedAsync();
        Kubeconfig.Write(ConfigFile, _api.Server.Url, _api.Server.AuthorityPem, SharedApiServer.AdminToken);
        var config = KubernetesClientConfiguration.BuildConfigFromConfigFile(ConfigFile);
        _client = new KubernetesApiClient(config with { QueriesPerSecond = 10_000, Burst = 10_000 }, _metrics);
        _members = new FleetMembers(_client, Clusters);
        await _members.StartAsync();
        _kubelet = new FleetKubelet(_client, _api.Client).RunAsync(_stop.Token);
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _kubelet.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await _members.DisposeAsync();
        await _api.DisposeAsync();
        _client.Dispose();
        _metrics.Dispose();
        _stop.Dispose();
        _folder.Dispose();
    }

    private static int Setting(string variable, int usual) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), out int number) ? number : usual;

    /// <summary>Waits out a period of a measurement; there is no event to wait for.</summary>
    private static async Task PassAsync(TimeSpan time)
    {
        using var timer = new PeriodicTimer(time);
        await timer.WaitForNextTickAsync(TestContext.Current.CancellationToken);
    }

    private static bool IsWell(V1KvCluster cluster) =>
        cluster.Status is { Phase: "Running", Auth.Enabled: true } &&
        Conditions.All(type => cluster.Status.Conditions!.Any(each => each.Type == type && each.Status == "True"));

    /// <summary>A cluster's users are read at the first poll after its members, so empty queues alone prove nothing.
    /// </summary>
    private async Task<bool> HasReadAllAsync(OperatorProcess running) =>
        Enumerable.Range(0, Clusters).All(number => _members.StoreOf(number).HasListedUsers) &&
        await running.SumAsync("workqueue_depth") < 10 &&
        await running.SumAsync("controller_runtime_active_workers") < 10;

    /// <summary>Another process forms the first cluster. The others are copies of it.</summary>
    private async Task FormAsync()
    {
        (FleetObjects objects, FleetNames first) = (new(_client), new(0));
        for (int node = 0; node < FleetNames.Nodes; node++)
            await objects.CreateNodeAsync(node);
        await objects.CreateClusterAsync(first);
        await using (var forming = new OperatorProcess(ConfigFile, MemoryLimit, "--leader-elect=false"))
        {
            await UntilAsync(
                forming, "a cluster has formed", async () => (await _client.ListAsync<V1KvCluster>()).All(IsWell));
        }

        await objects.AgeAsync(Assert.Single(await _client.ListAsync<V1KvSnapshot>()));
        await using (var listing = new OperatorProcess(ConfigFile, MemoryLimit, "--leader-elect=false"))
            await UntilAsync(listing, "it has listed the snapshots", () => objects.AreSnapshotsListedAsync(first));

        await objects.RecordExpiryOfCopiesAsync(first);
        using var copies = new FleetCopies(((EmbeddedApiServer)_api.Server).Store);
        await copies.ReadFirstAsync();
        for (int number = 1; number < Clusters; number++)
        {
            _members.StoreOf(number).CopyFrom(_members.StoreOf(0), first);
            await copies.CopyAsync(new FleetNames(number));
        }
    }

    /// <summary>Meanwhile the metrics are scraped and the status page is viewed, twice a minute.</summary>
    /// <returns>The API requests a second, including those for the Lease.</returns>
    private async Task<double> MeasureRestAsync(OperatorProcess running)
    {
        (double? before, TimeSpan cpuBefore) = (await running.SumAsync(Requests), running.CpuTime);
        long start = Stopwatch.GetTimestamp();
        double? requests = 0;
        while (Stopwatch.GetElapsedTime(start) < Window)
        {
            await PassAsync(TimeSpan.FromSeconds(30));
            using HttpResponseMessage? page = await running.GetAsync("/");
            string healthy = $"{3 * Clusters} of {3 * Clusters} members serve.";
            Assert.Contains(healthy, await page!.Content.ReadAsStringAsync(), StringComparison.Ordinal);
            requests = await running.SumAsync(Requests) - before;
        }

        TimeSpan took = Stopwatch.GetElapsedTime(start);
        double perSecond = requests!.Value / took.TotalSeconds;
        Report("API requests a second", perSecond);
        Report("Cores", (running.CpuTime - cpuBefore) / took);
        Assert.All(await _client.ListAsync<V1KvCluster>(), cluster => Assert.True(IsWell(cluster), cluster.Name()));
        return perSecond;
    }

    /// <summary>Their members stop answering, and each grows large. A label makes the operator look at once.
    /// </summary>
    private async Task HangTenthAsync()
    {
        for (int number = 2; number < 2 + (Clusters / 10); number++)
        {
            _members.StoreOf(number).IsHung = true;
            var names = new FleetNames(number);
            await _client.ModifyAsync<V1KvCluster>(names.Cluster, names.Namespace, cluster =>
            {
                cluster.SetLabel("example.com/hung", "true");
                cluster.SetAnnotation("example.com/large", new string('x', 200_000));
                return true;
            });
        }
    }

    /// <summary>Deletes a pod of a cluster.</summary>
    /// <returns>The seconds until it has as many pods of that kind again.</returns>
    private async Task<double> RepairAsync(int cluster, string label = Names.Cluster)
    {
        var names = new FleetNames(cluster);
        Task<IList<V1Pod>> ListAsync() => _client.ListAsync<V1Pod>(names.Namespace, $"{label}={names.Cluster}");
        IList<V1Pod> before = await ListAsync();
        long start = Stopwatch.GetTimestamp();
        await _client.DeleteAsync(before[^1]);
        while ((await ListAsync()).Count(pod => pod.Uid() != before[^1].Uid()) < before.Count)
        {
            Assert.True(Stopwatch.GetElapsedTime(start) < Patience, $"{before[^1].Name()} is not created again.");
            await PassAsync(TimeSpan.FromMilliseconds(100));
        }

        return Stopwatch.GetElapsedTime(start).TotalSeconds;
    }

    private async Task UntilAsync(OperatorProcess running, string awaited, Func<Task<bool>> isDone)
    {
        long start = Stopwatch.GetTimestamp();
        while (!await isDone())
        {
            if (_kubelet.IsCompleted)
                await _kubelet;
            Assert.True(running.FirstError is null, running.FirstError);
            bool isInTime = !running.HasExited && Stopwatch.GetElapsedTime(start) < Patience;
            Assert.True(isInTime, $"Waiting until {awaited}.\n{running.LastLines}");
            await PassAsync(TimeSpan.FromSeconds(2));
        }
    }

    private void Report(string measure, double value) =>
        output.WriteLine(string.Create(CultureInfo.InvariantCulture, $"| {measure} | {value:0.##} |"));
}
