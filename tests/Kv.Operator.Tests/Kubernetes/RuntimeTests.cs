using System.Net;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.LeaderElection;
using Kv.Kubernetes.Reconciliation;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>Tests operator startup and shutdown.</summary>
[Quick]
public sealed class RuntimeTests : IAsyncLifetime
{
    private const string List = "GET /apis/example.io/v1/pets";
    private const string OnePet = """
        {"metadata":{"resourceVersion":"9"},"items":[{"metadata":{"name":"rex","namespace":"n","resourceVersion":"1"}}]}
        """;

    private static readonly TimeSpan Deadline = ElectionFixture.Deadline;

    private readonly PetController _controller = new();
    private ElectionFixture _fixture = null!;

    private FakeApiServer Server => _fixture.Server;

    private LeaseServer Leases => _fixture.Leases;

    public async ValueTask InitializeAsync()
    {
        _fixture = await ElectionFixture.StartAsync();
        Server.On("WATCH /apis/example.io/v1/pets", new WatchFeed().Answer);
    }

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Nothing_is_reconciled_before_the_caches_are_filled_and_this_process_leads()
    {
        var filled = new TaskCompletionSource();
        Server.On(List, async context =>
        {
            await filled.Task;
            await Answers.Json(OnePet)(context);
        });
        var runtime = Runtime();
        var running = runtime.RunAsync(_fixture.Client, _fixture.CancellationToken);
        await Server.RequestAsync(List);
        Assert.False(runtime.Ready.Run().IsHealthy);
        Assert.Null(Leases.Spec);

        filled.SetResult();
        Assert.Equal("reconcile rex 1", await _controller.CallAsync());

        Assert.True(runtime.Ready.Run().IsHealthy);
        Assert.Equal("me", (string?)Leases.Spec?["holderIdentity"]);
        await _fixture.StopAsync();
        await running.WaitAsync(Deadline);
        Assert.Equal("", (string?)Leases.Spec?["holderIdentity"]); // released after all work stopped
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_stop_releases_the_lease_although_the_last_write_has_no_response(bool isRenewal)
    {
        var answered = new TaskCompletionSource();
        Server.On(List, Answers.Json(OnePet));
        Leases.MayAnswer = isRenewal ? Task.CompletedTask : answered.Task;
        var running = Runtime().RunAsync(_fixture.Client, _fixture.CancellationToken);
        if (isRenewal)
        {
            await _controller.CallAsync();
            Leases.MayAnswer = answered.Task;
            _fixture.Time.Advance(TimeSpan.FromSeconds(2.5));
        }

        await Soon.IsTrueAsync(() => Leases.Writes == (isRenewal ? 2 : 1));
        Leases.MayAnswer = Task.CompletedTask;
        await _fixture.StopAsync();
        await running.WaitAsync(Deadline);
        answered.SetResult();

        Assert.Equal("", (string?)Leases.Spec?["holderIdentity"]);
    }

    [Fact]
    public async Task A_standby_is_ready_and_does_nothing()
    {
        await new LeaderElector(
            _fixture.Client,
            new LeaderElectionConfig { LeaseNamespace = "n", LeaseName = "kv", Identity = "other" },
            _fixture.Metrics,
            NullLogger.Instance,
            _fixture.Time,
            new Kv.Kubernetes.Client.Jitter(new Random(1))).AcquireAsync(default).WaitAsync(Deadline);
        Server.On(List, Answers.Json(OnePet));
        var runtime = Runtime();
        var running = runtime.RunAsync(_fixture.Client, _fixture.CancellationToken);

        await Server.RequestAsync("GET /apis/coordination.k8s.io/v1/namespaces/n/leases/kv", 2);

        Assert.True(runtime.Ready.Run().IsHealthy);
        Assert.False(runtime.Working.IsCompleted);
        Assert.Equal(0, _controller.Waiting);
        Assert.Matches( // a standby queues no work either
            "(?m)^workqueue_depth\\{[^}]*name=\"pets\"[^}]*\\} 0$", _fixture.Metrics.Exporter.Write());
        await _fixture.StopAsync();
        await running.WaitAsync(Deadline);
        Assert.Equal("other", (string?)Leases.Spec?["holderIdentity"]);
    }

    /// <summary>This keeps the alert for a missing leader valid without leader election.</summary>
    [Fact]
    public async Task Without_an_election_it_works_at_once_and_says_that_it_leads()
    {
        Server.On(List, Answers.Json(OnePet));
        var running = Runtime(elects: false).RunAsync(null, _fixture.CancellationToken);

        Assert.Equal("reconcile rex 1", await _controller.CallAsync());

        Assert.Contains(
            "\nleader_election_master_status{name=\"test\"} 1\n", _fixture.Metrics.Exporter.Write(),
            StringComparison.Ordinal);
        Assert.Null(Leases.Spec);
        await _fixture.StopAsync();
        await running.WaitAsync(Deadline);
    }

    [Fact]
    public async Task Losing_leadership_stops_the_workers_and_leaves_the_lease_unchanged()
    {
        var cancelled = new TaskCompletionSource();
        _controller.OnReconcile = async (pet, cancellationToken) =>
        {
            await using var registered = cancellationToken.Register(cancelled.SetResult);
            await cancelled.Task;
            cancellationToken.ThrowIfCancellationRequested();
            return ReconciliationResult<Pet>.Success(pet);
        };
        Server.On(List, Answers.Json(OnePet));
        var running = Runtime().RunAsync(_fixture.Client, _fixture.CancellationToken);
        await _controller.CallAsync();

        await _fixture.Time.WaitForTimerAsync(TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(2.5));
        Leases.Seize("another");
        _fixture.Time.Advance(TimeSpan.FromSeconds(2.5));

        await Assert.ThrowsAsync<LeadershipLostException>(() => running.WaitAsync(Deadline));
        Assert.True(cancelled.Task.IsCompleted);
        Assert.Equal("another", (string?)Leases.Spec?["holderIdentity"]);
    }

    [Fact]
    public async Task Caches_that_cannot_be_filled_fail_the_start_and_are_named()
    {
        Server.On(List, Answers.Status(403, "Forbidden", "pets is forbidden"));
        var running = Runtime().RunAsync(_fixture.Client, _fixture.CancellationToken);
        await _fixture.Time.WaitForTimerAsync(TimeSpan.FromSeconds(110), TimeSpan.FromSeconds(121));

        for (int step = 0; step < 30 && !running.IsCompleted; step++)
            _fixture.Time.Advance(TimeSpan.FromSeconds(5));

        var failure = await Assert.ThrowsAsync<TimeoutException>(() => running.WaitAsync(Deadline));
        Assert.Contains("pets.example.io", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Health_readiness_and_metrics_are_served()
    {
        var (live, ready) = (new HealthChecks(), new HealthChecks());
        string? finding = "not yet";
        ready.Add("caches", () => finding);
        live.Add("lane", () => null);
        _fixture.Metrics.Meter.CreateCounter<long>("kv_test_total", description: "A \"test\"\nof two lines").Add(
            3, new KeyValuePair<string, object?>("name", "a\"b\\c"));
        await using var site = await LocalWebApplication.StartAsync(app =>
            app.UseChecks("/healthz", live).UseChecks("/readyz", ready).UseMetrics(_fixture.Metrics));
        using var http = new HttpClient { BaseAddress = new Uri(site.Urls.Single()) };

        Assert.Equal("ok", await http.GetStringAsync("/healthz"));
        Assert.Equal("[+]lane ok\n", await http.GetStringAsync("/healthz?verbose"));
        using var unready = await http.GetAsync("/readyz");
        Assert.Equal(HttpStatusCode.ServiceUnavailable, unready.StatusCode);
        Assert.Equal("[-]caches failed: not yet\n", await unready.Content.ReadAsStringAsync());
        finding = null;
        Assert.Equal("ok", await http.GetStringAsync("/readyz"));
        Assert.Contains(
            "# HELP kv_test_total A \"test\"\\nof two lines\n# TYPE kv_test_total counter\n" +
            "kv_test_total{name=\"a\\\"b\\\\c\"} 3\n",
            await http.GetStringAsync("/metrics"),
            StringComparison.Ordinal);
        using var missing = await http.GetAsync("/other");
        Assert.Equal(HttpStatusCode.NotFound, missing.StatusCode);
    }

    /// <summary>Scrapes can overlap, for example from two Prometheus servers.</summary>
    [Fact]
    public void A_scrape_is_complete_even_if_another_starts_concurrently()
    {
        Thread? other = null;
        using var isRead = new ManualResetEventSlim();
        _fixture.Metrics.Meter.CreateObservableGauge("kv_test_first", () =>
        {
            if (Thread.CurrentThread == other)
                isRead.Wait(Deadline);
            return 1;
        });
        _fixture.Metrics.Meter.CreateObservableGauge("kv_test_second", () =>
        {
            if (other is null)
            {
                other = new Thread(() => _fixture.Metrics.Exporter.Write());
                other.Start();
                SpinWait.SpinUntil(() => other.ThreadState.HasFlag(ThreadState.WaitSleepJoin), Deadline);
            }

            return 1;
        });

        string text = _fixture.Metrics.Exporter.Write();
        isRead.Set();
        other!.Join();

        Assert.Contains("\nkv_test_first 1\n", text, StringComparison.Ordinal);
        Assert.Contains("\nkv_test_second 1\n", text, StringComparison.Ordinal);
    }

    [Fact]
    public void Histograms_are_written_with_their_buckets()
    {
        var histogram = _fixture.Metrics.Meter.CreateHistogram(
            "kv_seconds",
            advice: new System.Diagnostics.Metrics.InstrumentAdvice<double> { HistogramBucketBoundaries = [0.5, 1] });
        foreach (double value in (double[])[0.1, 0.5, 0.7, 9])
            histogram.Record(value);

        Assert.Contains(
            "# TYPE kv_seconds histogram\nkv_seconds_sum 10.3\nkv_seconds_count 4\n" +
            "kv_seconds_bucket{le=\"0.5\"} 2\nkv_seconds_bucket{le=\"1\"} 3\n" +
            "kv_seconds_bucket{le=\"+Inf\"} 4\n",
            _fixture.Metrics.Exporter.Write(),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Requests_are_counted_under_the_names_of_client_go()
    {
        await _fixture.Client.GetAsync<Pet>("rex", "n");

        string text = _fixture.Metrics.Exporter.Write();
        string host = Server.Url.Authority;
        Assert.Contains(
            $"rest_client_requests_total{{code=\"404\",host=\"{host}\",method=\"GET\"}} 1\n",
            text,
            StringComparison.Ordinal);
        Assert.Matches("(?m)^process_resident_memory_bytes [1-9][0-9]{6,}$", text);
        Assert.Contains(
            $"rest_client_request_duration_seconds_count{{host=\"{host}\",verb=\"get\"}} 1\n",
            text,
            StringComparison.Ordinal);
    }

    private OperatorRuntime Runtime(bool elects = true)
    {
        var settings = new OperatorSettings
        {
            Name = "test",
            LeaderElection = elects
                ? new LeaderElectionConfig { LeaseNamespace = "n", LeaseName = "kv", Identity = "me" }
                : null,
        };
        var runtime = new OperatorRuntime(
            _fixture.Client, settings, _fixture.Metrics, NullLoggerFactory.Instance, _fixture.Time);
        runtime.AddController(_controller, new ControllerOptions { Name = "pets" });
        return runtime;
    }
}
