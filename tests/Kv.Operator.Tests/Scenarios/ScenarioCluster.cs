using System.Text.Json;
using System.Text.Json.Nodes;
using Grpc.Core;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Kubelet;
using Microsoft.Extensions.Logging.Abstractions;
using WriteOptions = Kv.Kubernetes.WriteOptions;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>A KvCluster in a scenario, with helpers to change it, inject failures and observe it.</summary>
internal sealed class ScenarioCluster : IAsyncDisposable
{
    private const int Continue = 18;
    private const int Stop = 19;
    private const int LooksPerRead = 20;

    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(ScenarioFixture.IsForeign ? 200 : 100);

    private readonly CancellationTokenSource _stop = new();
    private readonly Informer<V1Pod> _pods;
    private readonly Informer<V1KvCluster> _clusters;
    private readonly Task _following;

    /// <summary>Follows a KvCluster that the caller creates.</summary>
    public ScenarioCluster(ScenarioFixture site, string name)
    {
        Site = site;
        Name = name;
        var options = new InformerOptions
        {
            Namespaces = [site.Space],
            LabelSelector = $"{Names.Cluster}={name}",
        };
        _pods = new Informer<V1Pod>(site.Client, options, site.Metrics, NullLogger.Instance);
        _clusters = new Informer<V1KvCluster>(
            site.Client, new InformerOptions { Namespaces = [site.Space] }, site.Metrics, NullLogger.Instance);
        _following = Task.WhenAll(_pods.RunAsync(_stop.Token), _clusters.RunAsync(_stop.Token));
        Guard = new MembershipMonitor(this);
    }

    /// <summary>The timeout for steps whose duration is not under test.</summary>
    public static TimeSpan WaitTimeout { get; } = TimeSpan.FromSeconds(180);

    public ScenarioFixture Site { get; }

    public string Name { get; }

    /// <summary>Connections to the members.</summary>
    public MemberChannels Channels { get; } = new(TimeProvider.System);

    /// <summary>Checks membership invariants for the cluster's whole lifetime.</summary>
    public MembershipMonitor Guard { get; }

    /// <summary>The clients' TLS settings; null without TLS.</summary>
    public TlsCredentials? Trust { get; set; }

    /// <summary>External etcd members that also serve clients.</summary>
    public Func<IReadOnlyList<MemberEndpoint>> Others { get; set; } = () => [];

    public IReadOnlyList<V1Pod> Pods => _pods.List();

    /// <summary>Creates a KvCluster without waiting for it to be ready.</summary>
    public static Task<ScenarioCluster> CreateAsync(ScenarioFixture site, string word, Action<KvClusterSpec> change) =>
        CreateNamedAsync(site, site.NextName(word), change);

    /// <summary>Creates a KvCluster with a name chosen by the caller. It has only the TLS that the caller asks for.
    /// </summary>
    public static async Task<ScenarioCluster> CreateNamedAsync(
        ScenarioFixture site, string name, Action<KvClusterSpec> change)
    {
        var desired = new V1KvCluster
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = site.Space },
            Spec = new KvClusterSpec
            {
                Storage = { Size = "1Gi", Retention = { WhenDeleted = VolumeRetention.Delete } },
            },
        };
        if (Environment.GetEnvironmentVariable("KV_SCENARIOS_USER") is { Length: > 0 } user)
        {
            var context = JsonElement.Parse($$"""{"runAsUser":{{user}},"runAsGroup":0,"fsGroup":{{user}}}""");
            desired.Spec.Pod = new PodSpec { SecurityContext = context };
        }

        change(desired.Spec);
        if (!site.RunsEarlierOperator)
            desired.Spec.Tls = Ports.Only(desired.Spec.Tls);
        await site.Client.CreateAsync(desired);
        return new ScenarioCluster(site, name);
    }

    public async Task<V1KvCluster> GetAsync() =>
        await Site.Client.GetAsync<V1KvCluster>(Name, Site.Space)
            ?? throw new InvalidOperationException($"The cluster {Name} is gone.");

    /// <summary>Changes fields of the specification, as <c>kubectl patch</c> does.</summary>
    public Task ChangeAsync(string spec) => Site.Client.PatchAsync<V1KvCluster>(
        Name,
        Site.Space,
        new V1Patch(JsonNode.Parse($$"""{"spec":{{spec}}}""")!, V1Patch.PatchType.MergePatch),
        WriteOptions.Default);

    public Task AnnotateAsync(string key, string value) => Site.Client.ModifyAsync<V1KvCluster>(
        Name,
        Site.Space,
        cluster =>
        {
            cluster.SetAnnotation(key, value);
            return true;
        });

    /// <summary>Creates a KvRestore, and confirms its plan if it gets one.</summary>
    /// <returns>The status with that plan, or with which the restore has ended before.</returns>
    public async Task<KvRestoreStatus> RestoreAsync(RestoreOrigin from)
    {
        string name = Site.NextName("restore");
        await Site.Client.CreateAsync(new V1KvRestore
        {
            Metadata = new V1ObjectMeta { Name = name, NamespaceProperty = Site.Space },
            Spec = new KvRestoreSpec { Cluster = Name, From = from },
        });

        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (true)
        {
            KvRestoreStatus status = (await Site.Client.GetAsync<V1KvRestore>(name, Site.Space))!.Status;
            if (status.EndedAt is not null)
                return status;
            if (status.Plan is { } plan)
            {
                var confirmation = new V1Patch(
                    new JsonObject { ["spec"] = new JsonObject { ["confirm"] = plan.Id } },
                    V1Patch.PatchType.MergePatch);
                await Site.Client.PatchAsync<V1KvRestore>(name, Site.Space, confirmation, WriteOptions.Default);
                return status;
            }

            if (TimeProvider.System.GetElapsedTime(start) > 2 * WaitTimeout)
                Assert.Fail($"{name} has got no plan: {status.Message}\n{Describe(await GetAsync())}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Scales with kubectl, as a user would.</summary>
    public Task ScaleAsync(int replicas) => Site.Kubectl.RunAsync(
        "scale", $"kvc/{Name}", $"--replicas={replicas}", "--namespace", Site.Space);

    /// <summary>Waits until the KvCluster meets a condition.</summary>
    public async Task<V1KvCluster> UntilAsync(string what, Func<V1KvCluster, bool> isSo, TimeSpan? within = null)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        V1KvCluster current = await GetAsync();
        for (int look = 1; !isSo(current); look++)
        {
            if (TimeProvider.System.GetElapsedTime(start) > (within ?? WaitTimeout))
                Assert.Fail($"{Name} did not come to {what}.\n{Describe(current)}");
            await timer.WaitForNextTickAsync();

            // The watch may be behind or broken, so it only says when to read again early.
            string? watched = _clusters.List().FirstOrDefault(each => each.Name() == Name)?.ResourceVersion();
            if (watched != current.ResourceVersion() || look % LooksPerRead == 0)
                current = await GetAsync();
        }

        return current;
    }

    /// <summary>Waits until the pods meet a condition.</summary>
    public async Task UntilPodsAsync(string what, Func<IReadOnlyList<V1Pod>, bool> isSo, TimeSpan? within = null)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (!isSo(Pods))
        {
            if (TimeProvider.System.GetElapsedTime(start) > (within ?? WaitTimeout))
                Assert.Fail($"The pods of {Name} did not come to {what}.\n{Describe(await GetAsync())}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Waits until the cluster is ready, then asserts that it has the desired number of members and no
    /// learners.</summary>
    public async Task<V1KvCluster> UntilReadyAsync(TimeSpan? within = null)
    {
        V1KvCluster ready = await UntilAsync("be ready", IsReady, within);
        IReadOnlyList<MemberListItem> members = await Guard.ListAsync();
        Assert.True(
            members.Count == ready.Spec.Replicas && members.All(member => !member.IsLearner),
            $"Wanted are {ready.Spec.Replicas} voters, there are {string.Join(", ", members)}.");
        return ready;
    }

    /// <summary>Changes the spec in a way that does not affect the pods, and waits until the cluster is ready with it.
    /// That proves that the running operator, and not the one before it, wrote the status.</summary>
    public async Task UntilReconciledAgainAsync()
    {
        long? generation = (await GetAsync()).Generation();
        await ChangeAsync($$"""{"upgrade":{"resources":{"requests":{"cpu":"{{generation + 10}}m"} } } }""");
        await UntilAsync(
            "be reconciled", current => current.Status.ObservedGeneration > generation && IsReady(current));
    }

    public static bool IsReady(V1KvCluster cluster) =>
        cluster.Status.ObservedGeneration == cluster.Generation() && IsTrue(cluster, "Ready") &&
        cluster.Status.ReadyReplicas == cluster.Spec.Replicas;

    public static bool IsTrue(V1KvCluster cluster, string condition) =>
        cluster.Status.Conditions?.Any(each => each.Type == condition && each.Status == "True") == true;

    /// <summary>The voters that the client Service would select.</summary>
    public IReadOnlyList<MemberEndpoint> Serving() =>
        [.. Pods.Where(pod => IsServing(pod)).OrderBy(pod => pod.Name()).Select(EndpointOf), .. Others()];

    /// <summary>All members with an address, ready or not.</summary>
    public IReadOnlyList<MemberEndpoint> Running() =>
    [
        .. Pods.Where(pod => pod.Status.PodIP is { Length: > 0 }).OrderBy(pod => pod.Name()).Select(EndpointOf),
        .. Others(),
    ];

    public static bool IsServing(V1Pod pod) =>
        pod.DeletionTimestamp() is null && pod.GetLabel(Names.Serving) == "true" && IsPodReady(pod);

    public static bool IsPodReady(V1Pod pod) =>
        pod.Status.Conditions?.Any(each => each is { Type: "Ready", Status: "True" }) == true;

    public V1Pod PodOf(string member) => Pods.First(pod => pod.Name() == member);

    /// <summary>Tries the members in turn until one responds.</summary>
    /// <param name="mayPass">Selects the errors to retry on another member; by default, all.</param>
    public async Task<T> AskAsync<T>(
        Func<CallInvoker, AsyncUnaryCall<T>> ask, TimeSpan within, Func<RpcException, bool>? mayPass = null)
    {
        long start = TimeProvider.System.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (true)
        {
            foreach (MemberEndpoint member in Serving())
            {
                try
                {
                    return await ask(Channels.For(member));
                }
                catch (RpcException exception) when (
                    TimeProvider.System.GetElapsedTime(start) < within && mayPass?.Invoke(exception) != false)
                {
                    // Try the next member.
                }
            }

            Assert.True(TimeProvider.System.GetElapsedTime(start) < within, $"Nobody answers.\n{Site.Log}");
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Sends SIGKILL to a member's process.</summary>
    public Task KillAsync(string member) => SignalAsync(member, SystemCalls.Kill);

    public Task SuspendAsync(string member) => SignalAsync(member, Stop);

    public async Task WhileSuspendedAsync(string member, Func<Task> work)
    {
        await SuspendAsync(member);
        await work();
        await SignalAsync(member, Continue);
    }

    /// <summary>The status of the member's own container, which need not be the first.</summary>
    public static V1ContainerStatus? NodeOf(V1Pod pod) =>
        pod.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == "kv-node");

    /// <summary>The ID of a member's process in the sandbox.</summary>
    public static int ProcessOf(V1Pod pod) =>
        int.Parse(NodeOf(pod)!.ContainerID!.Split("://")[1], System.Globalization.CultureInfo.InvariantCulture);

    /// <summary>Suspends a member, erases its volume and kills it, so that the kubelet restarts it with an empty
    /// volume.</summary>
    public async Task EmptyAsync(string member)
    {
        string path = await Site.VolumeOfAsync($"data-{member}");
        await SuspendAsync(member);
        foreach (string entry in Directory.EnumerateDirectories(path))
            Directory.Delete(entry, recursive: true);
        await KillAsync(member);
    }

    /// <summary>Diagnostics for a failure message. The latest conditions come first, because the summary of a run
    /// shows only the start.</summary>
    public string Describe(V1KvCluster cluster) =>
        string.Concat((cluster.Status.Conditions ?? []).OrderByDescending(each => each.LastTransitionTime).Take(3)
            .Select(each => $"{each.Type}={each.Status} ({each.Reason}): {each.Message}\n")) +
        $"{KubernetesJson.Serialize(cluster.Status)}\n{string.Join('\n', Pods.Select(pod =>
            $"{pod.Name()}: {KubernetesJson.Serialize(pod.Status)}"))}\n{Guard.Story}\n{Site.Log}";

    public async ValueTask DisposeAsync()
    {
        if (_stop.IsCancellationRequested)
            return;
        if (FailedAssertions.HaveOccurred)
            await RealCluster.ReportAsync(Site.Space); // while the pods exist; it is shown only if the test fails
        await Guard.DisposeAsync();
        await _stop.CancelAsync();
        try
        {
            await _following;
        }
        catch (OperationCanceledException)
        {
            // Expected at shutdown.
        }

        Channels.Dispose();
        _stop.Dispose();
        await Site.Client.DeleteAsync<V1KvCluster>(Name, Site.Space);
    }

    private async Task SignalAsync(string member, int signal)
    {
        V1Pod pod = PodOf(member);
        if (RealCluster.IsPresent)
            await RealCluster.RunAsync("signal", pod.Spec.NodeName!, NodeOf(pod)!.ContainerID!, $"{signal}");
        else
            Assert.True(SystemCalls.Send(ProcessOf(pod), signal), $"{member} has no process {ProcessOf(pod)}.");
    }

    private MemberEndpoint EndpointOf(V1Pod pod)
    {
        string scheme = Trust is null ? "http" : "https";
        return new MemberEndpoint(
            pod.Name(),
            new UriBuilder(scheme, pod.Status.PodIP, 2379).Uri,
            $"{pod.Name()}.{Names.PeerServiceOf(Name)}.{Site.Space}.svc")
        {
            Trust = Trust,
        };
    }
}
