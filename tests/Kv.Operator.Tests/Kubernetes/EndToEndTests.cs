using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Client;
using Kv.Kubernetes.Configuration;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Events;
using Kv.Kubernetes.Hosting;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Json;
using Kv.Kubernetes.LeaderElection;
using Kv.Kubernetes.Metrics;
using Kv.Kubernetes.Reconciliation;
using Kv.Operator.Tests.Sandbox;
using Kv.Sandbox.Client;
using Kv.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Kv.Operator.Tests.Kubernetes;

/// <summary>Tests the client and the runtime against a working API server.</summary>
[Kubernetes(KubernetesAttribute.Both)]
public sealed class EndToEndTests(ApiServerFixture fixture) : IClassFixture<ApiServerFixture>, IAsyncLifetime
{
    private const string Label = "example.io/pet";

    private readonly RuntimeMetrics _metrics = new();
    private readonly TempDirectory _folder = new();
    private KubernetesApiClient _client = null!;
    private string _space = "";

    public async ValueTask InitializeAsync()
    {
        string path = _folder["kubeconfig"];
        Kubeconfig.Write(path, fixture.Server.Url, fixture.Server.AuthorityPem, "admin-of-the-tests");
        _client = new KubernetesApiClient(KubernetesClientConfiguration.BuildConfigFromConfigFile(path), _metrics);
        _space = await fixture.NamespaceAsync();
        await DefinePetsAsync();
    }

    public ValueTask DisposeAsync()
    {
        _client.Dispose();
        _metrics.Dispose();
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }

    /// <summary>Kubernetes rejects a micro-time that does not have exactly six fractional digits.</summary>
    [Theory]
    [InlineData(0)]
    [InlineData(120_000)]
    [InlineData(123_456)]
    public async Task The_micro_times_of_leases_and_events_are_accepted(int microseconds)
    {
        DateTime time = new DateTime(2026, 1, 2, 3, 4, 5, DateTimeKind.Utc).AddMicroseconds(microseconds);

        var lease = await _client.CreateAsync(
            new V1Lease { Metadata = Named("l"), Spec = new() { AcquireTime = time, RenewTime = time } });
        var written = await _client.CreateAsync(new Eventsv1Event
        {
            Metadata = Named("e"),
            EventTime = time,
            Series = new() { Count = 2, LastObservedTime = time },
            Regarding = lease.MakeObjectReference(),
            ReportingController = "example.io/tests",
            ReportingInstance = "one",
            Action = "Test",
            Reason = "Test",
            Type = "Normal",
        });

        DateTime?[] stored =
            [lease.Spec.AcquireTime, lease.Spec.RenewTime, written.EventTime, written.Series.LastObservedTime];
        Assert.All(stored, each => Assert.Equal(time, each));
    }

    [Fact]
    public async Task An_object_is_created_updated_and_deleted()
    {
        var secret = new V1Secret { Metadata = Named("s") };
        secret.StringData = new Dictionary<string, string> { ["k"] = "v" };
        var created = await _client.CreateAsync(secret);
        Assert.Equal("v", System.Text.Encoding.UTF8.GetString(created.Data!["k"]));
        var twice = await Assert.ThrowsAsync<KubernetesException>(() => _client.CreateAsync(secret));
        Assert.True(twice.IsAlreadyExists);

        var changed = KubernetesJson.Clone(created);
        changed.SetLabel("a", "b");
        var updated = await _client.PatchAsync(created, changed);
        var stale = await Assert.ThrowsAsync<KubernetesException>(() => _client.PatchAsync(created, changed));
        Assert.True(stale.IsConflict);
        var listed = await _client.ListAsync<V1Secret>(_space, "a=b");
        Assert.Equal(updated.ResourceVersion(), listed.Single().ResourceVersion());

        var other = new V1Secret { Metadata = new() { Name = "s", NamespaceProperty = _space, Uid = "another" } };
        var wrong = await Assert.ThrowsAsync<KubernetesException>(() => _client.DeleteAsync(other));
        Assert.True(wrong.IsConflict);
        Assert.True(await _client.DeleteAsync(updated));
        Assert.Null(await _client.GetAsync<V1Secret>("s", _space));
        Assert.False(await _client.DeleteAsync<V1Secret>("s", _space));
    }

    [Fact]
    public async Task Apply_is_idempotent_and_removes_omitted_fields()
    {
        V1ConfigMap Map(params string[] keys) => new()
        {
            Metadata = Named("m"),
            Data = keys.ToDictionary(each => each, _ => "x"),
        };

        var first = await _client.ApplyAsync(Map("a", "b"), "one");
        var again = await _client.ApplyAsync(Map("a", "b"), "one");
        var other = await _client.ApplyAsync(Map("b", "c"), "two");
        var less = await _client.ApplyAsync(Map("b"), "one");

        Assert.Equal(first.ResourceVersion(), again.ResourceVersion());
        Assert.Equal(["a", "b", "c"], other.Data!.Keys.Order());
        Assert.Equal(["b", "c"], less.Data!.Keys.Order());
    }

    [Fact]
    public async Task A_schema_violation_names_the_field()
    {
        var pet = new Pet { Metadata = Named("rex"), Spec = new() { Food = "stones" } };

        var refusal = await Assert.ThrowsAsync<KubernetesException>(() => _client.CreateAsync(pet));

        Assert.True(refusal.IsInvalid);
        Assert.Equal("spec.food", refusal.Causes.Single().Field);
    }

    [Fact]
    public async Task An_informer_tracks_changes()
    {
        using var stop = new CancellationTokenSource();
        var options = new InformerOptions { Namespaces = [_space], LabelSelector = Label };
        var informer = new Informer<V1ConfigMap>(_client, options, _metrics, NullLogger.Instance);
        var running = informer.RunAsync(stop.Token);
        await informer.Synced;

        for (int each = 0; each < 20; each++)
            await _client.CreateAsync(new V1ConfigMap { Metadata = Named($"m{each}", (Label, "x")) });
        await _client.DeleteAsync<V1ConfigMap>("m3", _space);
        await _client.ModifyAsync<V1ConfigMap>("m4", _space, map =>
        {
            map.SetLabel(Label, null); // no longer matches the selector
            return true;
        });

        await Soon.IsTrueAsync(() => informer.List().Count == 18);
        Assert.Null(informer.Get(new ObjectKey(_space, "m4")));
        await stop.CancelAsync();
        await running;
    }

    [Fact]
    public async Task An_operator_works_from_the_first_object_to_the_last_finalizer()
    {
        using var stop = new CancellationTokenSource();
        var runtime = Runtime(out var recorder);
        var running = runtime.RunAsync(_client, stop.Token);
        await runtime.Working.WaitAsync(TimeSpan.FromMinutes(2));

        var rex = new Pet { Metadata = Named("rex"), Spec = new() { Food = "fish" } };
        rex.AddFinalizer("example.io/grave");
        rex = await _client.CreateAsync(rex);
        await MoodAsync("rex", "fed with fish");
        await _client.PatchAsync(rex, MergePatches.Of(new { spec = new { food = "meat" } }));
        await MoodAsync("rex", "fed with meat");
        await _client.DeleteAsync<V1ConfigMap>("rex-bowl", _space); // the owned object is recreated
        await SoonAsync(async () => await _client.GetAsync<V1ConfigMap>("rex-bowl", _space) is not null);
        await _client.DeleteAsync(rex);
        await SoonAsync(async () => await _client.GetAsync<Pet>("rex", _space) is null);

        Assert.NotNull(await _client.GetAsync<V1ConfigMap>("rex-grave", _space)); // created by the finalizer
        await recorder.DisposeAsync();
        var events = await _client.ListAsync<Corev1Event>(_space);
        Assert.Contains(events, each => each is { Reason: "Fed", InvolvedObject.Name: "rex" });
        await stop.CancelAsync();
        await running.WaitAsync(TimeSpan.FromMinutes(2));
        Assert.Equal("", (await _client.GetAsync<V1Lease>("pets", _space))?.Spec.HolderIdentity);
    }

    private OperatorRuntime Runtime(out EventRecorder recorder)
    {
        var settings = new OperatorSettings
        {
            Name = "pets",
            LeaderElection = new LeaderElectionConfig { LeaseNamespace = _space, LeaseName = "pets" },
        };
        var runtime = new OperatorRuntime(_client, settings, _metrics, NullLoggerFactory.Instance);
        var events = new EventRecorder(_client, "example.io/pets", "test", NullLogger.Instance);
        recorder = events;
        var controller =
            new PetController { OnReconcile = (pet, cancellationToken) => FeedAsync(pet, events, cancellationToken) };
        var finalizer = new PetFinalizer(controller)
        {
            OnFinalizeAsync = async pet =>
            {
                await _client.ApplyAsync(new V1ConfigMap { Metadata = Named($"{pet.Name()}-grave") }, "pets");
                return ReconciliationResult<Pet>.Success(pet);
            },
        };
        var scope = new InformerOptions { Namespaces = [_space] };
        runtime.AddController(controller, new ControllerOptions { Name = "pets", Informer = scope }, builder =>
            builder.Owns<V1ConfigMap>(scope).AddFinalizer("example.io/grave", finalizer));
        return runtime;
    }

    private async Task<ReconciliationResult<Pet>> FeedAsync(
        Pet pet, EventRecorder events, CancellationToken cancellationToken)
    {
        var bowl = new V1ConfigMap
        {
            Metadata = Named($"{pet.Name()}-bowl"),
            Data = new Dictionary<string, string> { ["food"] = pet.Spec.Food! },
        };
        bowl.AddOwnerReference(pet.MakeOwnerReference());
        await _client.ApplyAsync(bowl, "pets", cancellationToken);
        Pet read = KubernetesJson.Clone(pet);
        pet.Status.Mood = $"fed with {pet.Spec.Food}";
        await _client.PatchStatusAsync(read, pet, cancellationToken);
        events.Publish(pet, "Fed", pet.Status.Mood);
        return ReconciliationResult<Pet>.Success(pet);
    }

    private Task MoodAsync(string name, string mood) => SoonAsync(async () =>
        (await _client.GetAsync<Pet>(name, _space))?.Status.Mood == mood);

    private static async Task SoonAsync(Func<Task<bool>> condition)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(50));
        while (!await condition())
            await timer.WaitForNextTickAsync(deadline.Token);
    }

    private V1ObjectMeta Named(string name, params (string Key, string Value)[] labels) => new()
    {
        Name = name,
        NamespaceProperty = _space,
        Labels = labels.Length == 0 ? null : labels.ToDictionary(each => each.Key, each => each.Value),
    };

    private async Task DefinePetsAsync()
    {
        var food = new V1JSONSchemaProps { Type = "string", EnumProperty = ["fish", "meat"] };
        var properties = new Dictionary<string, V1JSONSchemaProps>
        {
            ["spec"] = new() { Type = "object", Properties = new Dictionary<string, V1JSONSchemaProps>() },
            ["status"] = new() { Type = "object", XKubernetesPreserveUnknownFields = true },
        };
        properties["spec"].Properties!["food"] = food;
        var definition = new V1CustomResourceDefinition
        {
            Metadata = new() { Name = "pets.example.io" },
            Spec = new()
            {
                Group = "example.io",
                Scope = "Namespaced",
                Names = new() { Kind = "Pet", Plural = "pets" },
                Versions =
                [
                    new V1CustomResourceDefinitionVersion
                    {
                        Name = "v1",
                        Served = true,
                        Storage = true,
                        Schema = new() { OpenAPIV3Schema = new() { Type = "object", Properties = properties } },
                        Subresources = new() { Status = new() },
                    },
                ],
            },
        };
        await _client.ApplyAsync(definition, "tests");
        await ServedKind.AwaitAsync(fixture.Client, ObjectPath.Of("example.io/v1", "pets"));
    }
}
