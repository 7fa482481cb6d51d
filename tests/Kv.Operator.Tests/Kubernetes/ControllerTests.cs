using System.Text.Json.Nodes;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Reconciliation;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Kubernetes;

[Quick]
public sealed class ControllerTests : IAsyncLifetime
{
    private const string Pets = "/apis/example.io/v1/pets";
    private const string Patch = "PATCH /apis/example.io/v1/namespaces/n/pets/rex";

    // Distinct from the 30 s request timeout, so that the test can identify the timer.
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(40);

    private readonly PetController _controller = new();
    private readonly WatchFeed _feed = new();
    private ClientFixture _fixture = null!;
    private OperatorRuntime _runtime = null!;

    public async ValueTask InitializeAsync()
    {
        _fixture = await ClientFixture.StartAsync();
        _fixture.Server.On($"WATCH {Pets}", _feed.Answer);
        var settings = new OperatorSettings { Name = "test" };
        _runtime = new OperatorRuntime(
            _fixture.Client, settings, _fixture.Metrics, NullLoggerFactory.Instance, _fixture.Time);
    }

    public ValueTask DisposeAsync() => _fixture.DisposeAsync();

    [Fact]
    public async Task Each_object_is_reconciled_at_startup_and_on_spec_changes()
    {
        Start(pets: [Pet("rex", "1"), Pet("tom", "2")]);
        Assert.Equal(
            ["reconcile rex 1", "reconcile tom 2"],
            new[] { await _controller.CallAsync(), await _controller.CallAsync() }.Order());

        _feed.Send(Answers.Event("MODIFIED", Pet("rex", "10"))); // a status-only change
        _feed.Send(Answers.Event("MODIFIED", Pet("tom", "11", meta => meta["generation"] = 2)));
        Assert.Equal("reconcile tom 11", await _controller.CallAsync());
        _feed.Send(Answers.Event("MODIFIED", Pet("rex", "12", meta =>
            meta["annotations"] = new JsonObject { ["paused"] = "true" })));
        Assert.Equal("reconcile rex 12", await _controller.CallAsync());
        _feed.Send(Answers.Event("DELETED", Pet("rex", "13")));

        Assert.Equal("deleted rex 13", await _controller.CallAsync());
    }

    [Fact]
    public async Task Failures_are_retried_indefinitely_and_success_resets_the_backoff()
    {
        _controller.OnReconcile = (pet, _) => throw new IOException("no route");
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();
        foreach (int pause in (int[])[5, 10, 20, 40])
        {
            await PassAsync(TimeSpan.FromMilliseconds(pause));
            await _controller.CallAsync();
        }

        _controller.OnReconcile = (pet, _) => Task.FromResult(ReconciliationResult<Pet>.Success(pet));
        await PassAsync(TimeSpan.FromMilliseconds(80));
        await _controller.CallAsync();

        await Soon.IsTrueAsync(() => Text().Contains(Count("success", 1), StringComparison.Ordinal));
        Assert.Contains(Count("error", 5), Text(), StringComparison.Ordinal);
        Assert.Contains(
            "controller_runtime_reconcile_errors_total{controller=\"pets\"} 5\n", Text(), StringComparison.Ordinal);
        Assert.Contains(
            "controller_runtime_reconcile_panics_total{controller=\"pets\"} 0\n", Text(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_unexpected_exception_is_retried_and_counted_as_a_panic()
    {
        _controller.OnReconcile = (_, _) => throw new InvalidOperationException("bug");
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();

        await PassAsync(TimeSpan.FromMilliseconds(5));
        await _controller.CallAsync();

        await Soon.IsTrueAsync(() => Text().Contains(
            "controller_runtime_reconcile_panics_total{controller=\"pets\"} 2\n", StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_terminal_error_is_not_retried_until_the_object_changes()
    {
        _controller.OnReconcile = (_, _) => throw new TerminalReconcileException("no such storage class");
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();
        await Soon.IsTrueAsync(() => Text().Contains(
            "controller_runtime_terminal_reconcile_errors_total{controller=\"pets\"} 1\n", StringComparison.Ordinal));

        await _fixture.Time.WaitForTimerAsync(TimeSpan.FromSeconds(325), TimeSpan.FromSeconds(635)); // the watch is up
        _fixture.Time.Advance(TimeSpan.FromMinutes(4));
        Assert.Equal(0, _controller.Waiting);
        _feed.Send(Answers.Event("MODIFIED", Pet("rex", "5", meta => meta["generation"] = 2)));

        Assert.Equal("reconcile rex 5", await _controller.CallAsync());
    }

    [Fact]
    public async Task A_scheduled_requeue_survives_an_earlier_reconcile()
    {
        _controller.OnReconcile = (pet, _) =>
            Task.FromResult(ReconciliationResult<Pet>.Success(pet, Pause));
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();
        await WaitForPauseAsync(Pause);
        _fixture.Time.Advance(TimeSpan.FromSeconds(20));
        _feed.Send(Answers.Event("MODIFIED", Pet("rex", "2", meta => meta["generation"] = 2)));
        Assert.Equal("reconcile rex 2", await _controller.CallAsync());

        _fixture.Time.Advance(Pause - TimeSpan.FromSeconds(19.9));

        Assert.Equal("reconcile rex 2", await _controller.CallAsync());
    }

    [Fact]
    public async Task A_failure_with_a_requeue_delay_is_retried_after_that_delay()
    {
        _controller.OnReconcile = (pet, _) => Task.FromResult(
            ReconciliationResult<Pet>.Failure(pet, "not yet", requeueAfter: Pause));
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();

        await PassAsync(Pause);

        Assert.Equal("reconcile rex 1", await _controller.CallAsync());
        await Soon.IsTrueAsync(() => Text().Contains(Count("error", 2), StringComparison.Ordinal));
    }

    [Fact]
    public async Task A_reconcile_that_times_out_is_cancelled_and_retried()
    {
        _controller.OnReconcile = async (pet, cancellationToken) =>
        {
            await new TaskCompletionSource().Task.WaitAsync(cancellationToken);
            return ReconciliationResult<Pet>.Success(pet);
        };
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();

        _fixture.Time.Advance(TimeSpan.FromMinutes(2));
        await PassAsync(TimeSpan.FromMilliseconds(5));

        await _controller.CallAsync();
        Assert.Contains(
            "controller_runtime_reconcile_timeouts_total{controller=\"pets\"} 1\n", Text(), StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_object_is_changed_by_one_worker_at_a_time_and_one_that_hangs_does_not_hold_up_the_others()
    {
        var hanging = new TaskCompletionSource();
        _controller.OnReconcile = async (pet, _) =>
        {
            if (pet.Name() == "rex")
                await hanging.Task;
            return ReconciliationResult<Pet>.Success(pet);
        };
        Start(pets: [Pet("rex", "1")]);
        Assert.Equal("reconcile rex 1", await _controller.CallAsync());

        _feed.Send(Answers.Event("MODIFIED", Pet("rex", "2", meta => meta["generation"] = 2)));
        _feed.Send(Answers.Event("ADDED", Pet("tom", "3")));
        Assert.Equal("reconcile tom 3", await _controller.CallAsync());
        Assert.Equal(0, _controller.Waiting);
        hanging.SetResult();

        Assert.Equal("reconcile rex 2", await _controller.CallAsync());
    }

    [Fact]
    public async Task Changing_the_reconciled_object_does_not_change_the_cache()
    {
        _controller.OnReconcile = (pet, _) =>
        {
            pet.Spec.Food = "changed";
            return Task.FromResult(ReconciliationResult<Pet>.Success(pet));
        };
        Start(pets: [Pet("rex", "1")]);
        await _controller.CallAsync();

        var cache = _runtime.GetInformer<Pet>(new InformerOptions());
        Assert.Equal("fish", cache.Get(new ObjectKey("n", "rex"))?.Spec.Food);
    }

    [Fact]
    public async Task A_finalizer_is_removed_when_it_completes()
    {
        var finalizer = new PetFinalizer(_controller);
        var steps = new Queue<TimeSpan?>([TimeSpan.FromSeconds(5), null]);
        finalizer.OnFinalizeAsync = pet => Task.FromResult(ReconciliationResult<Pet>.Success(pet, steps.Dequeue()));
        static void Held(JsonObject meta) => meta["finalizers"] = new JsonArray("other/one", "example.io/pet");
        _fixture.Server.On(Patch, Answers.Json(Pet("rex", "9")));
        Start(pets: [Pet("rex", "2", Held)], configure: builder =>
            builder.AddFinalizer("example.io/pet", finalizer));

        Assert.Equal("reconcile rex 2", await _controller.CallAsync());
        _feed.Send(Answers.Event("MODIFIED", Pet("rex", "8", meta =>
        {
            Held(meta);
            meta["deletionTimestamp"] = "2026-11-23T06:00:00Z";
        })));
        Assert.Equal("finalize rex 8", await _controller.CallAsync());
        await PassAsync(TimeSpan.FromSeconds(5));
        Assert.Equal("finalize rex 8", await _controller.CallAsync());

        Assert.Equal(
            """{"metadata":{"finalizers":["other/one"],"resourceVersion":"8"}}""",
            (await _fixture.Server.RequestAsync(Patch)).Body);
    }

    [Fact]
    public async Task A_change_to_an_owned_object_reconciles_its_owner()
    {
        const string Pods = "/api/v1/pods";
        var pods = new WatchFeed();
        _fixture.Server.On($"GET {Pods}", Answers.Json(Answers.PodList("9", "")));
        _fixture.Server.On($"WATCH {Pods}", pods.Answer);
        Start(pets: [Pet("rex", "1"), Pet("tom", "2")], configure: builder =>
            builder.Owns<V1Pod>(new InformerOptions()));
        await _controller.CallAsync();
        await _controller.CallAsync();

        pods.Send(Answers.Event("ADDED", Owned("a", "10", "Pet", "rex", "uid-rex")));
        Assert.Equal("reconcile rex 1", await _controller.CallAsync());
        pods.Send(Answers.Event("ADDED", Owned("b", "11", "Pet", "rex", "uid-of-an-earlier-rex")));
        pods.Send(Answers.Event("ADDED", Owned("c", "12", "Job", "rex", "uid-rex")));
        pods.Send(Answers.Event("ADDED", Answers.Pod("d", "13")));
        // reconciles the old and the new owner
        pods.Send(Answers.Event("MODIFIED", Owned("a", "14", "Pet", "tom", "uid-tom")));

        Assert.Equal(
            ["reconcile rex 1", "reconcile tom 2"],
            new[] { await _controller.CallAsync(), await _controller.CallAsync() }.Order());
        Assert.Equal(0, _controller.Waiting);
    }

    [Fact]
    public async Task A_change_to_a_referenced_object_triggers_a_reconcile()
    {
        const string Secrets = "/api/v1/secrets";
        var secrets = new WatchFeed();
        _fixture.Server.On($"GET {Secrets}", Answers.Json("""{"metadata":{"resourceVersion":"3"},"items":[]}"""));
        _fixture.Server.On($"WATCH {Secrets}", secrets.Answer);
        Start(pets: [Pet("rex", "1")], configure: builder => builder.Watches<V1Secret>(
            new InformerOptions { MetadataOnly = true },
            secret => secret.Name() == "food" ? [new ObjectKey(secret.Namespace(), "rex")] : []));
        await _controller.CallAsync();

        secrets.Send(Answers.Event("ADDED", Answers.Pod("water", "4")));
        secrets.Send(Answers.Event("ADDED", Answers.Pod("food", "5")));

        Assert.Equal("reconcile rex 1", await _controller.CallAsync());
        string accept = (await _fixture.Server.RequestAsync($"WATCH {Secrets}")).Header("Accept");
        Assert.Equal("application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1", accept);
    }

    private void Start(string[] pets, Action<ControllerBuilder<Pet>>? configure = null)
    {
        _fixture.Server.On($"GET {Pets}", Answers.Json(
            $$$"""{"kind":"PetList","metadata":{"resourceVersion":"9"},"items":[{{{string.Join(',', pets)}}}]}"""));
        _runtime.AddController(_controller, new ControllerOptions { Name = "pets" }, configure);
        _fixture.Running = _runtime.RunAsync(electionClient: null, _fixture.CancellationToken);
    }

    private async Task PassAsync(TimeSpan pause)
    {
        await WaitForPauseAsync(pause);
        _fixture.Time.Advance(pause + TimeSpan.FromMilliseconds(1));
    }

    private Task<TimeSpan> WaitForPauseAsync(TimeSpan pause) =>
        _fixture.Time.WaitForTimerAsync(pause, pause + TimeSpan.FromMilliseconds(1.5));

    private string Text() => _fixture.Metrics.Exporter.Write();

    private static string Count(string result, int count) =>
        $"controller_runtime_reconcile_total{{controller=\"pets\",result=\"{result}\"}} {count}\n";

    private static string Pet(string name, string version, Action<JsonObject>? change = null)
    {
        var meta = new JsonObject
        {
            ["name"] = name,
            ["namespace"] = "n",
            ["uid"] = $"uid-{name}",
            ["resourceVersion"] = version,
            ["generation"] = 1,
        };
        change?.Invoke(meta);
        return new JsonObject
        {
            ["apiVersion"] = "example.io/v1",
            ["kind"] = "Pet",
            ["metadata"] = meta,
            ["spec"] = new JsonObject { ["food"] = "fish" },
        }.ToJsonString();
    }

    private static string Owned(string name, string version, string kind, string owner, string uid)
    {
        var pod = JsonNode.Parse(Answers.Pod(name, version))!;
        pod["metadata"]!["ownerReferences"] = new JsonArray(new JsonObject
        {
            ["apiVersion"] = "example.io/v1alpha1",
            ["kind"] = kind,
            ["name"] = owner,
            ["uid"] = uid,
            ["controller"] = true,
        });
        return pod.ToJsonString();
    }
}
