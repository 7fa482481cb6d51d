using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Certificates;
using Kv.Operator.Api;
using Kv.Operator.Backups.Restores;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Deletion;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Hosting.Caches;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Runs a reconciler against a simulated environment in one thread. A crashed operator is replaced by a new
/// one with no in-memory state.</summary>
public sealed class Harness : IDisposable
{
    private const string Uid = "u-1";

    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);

    private readonly IClusterObjects _cached;
    private readonly LaggingObjects _rivalCache;
    private ClusterReconciler _reconciler;
    private ClusterReconciler _rival;
    private PlanTimeouts _times = new();

    /// <param name="replicas">The desired number of members.</param>
    /// <param name="tls">The TLS settings. What they leave out is turned off.</param>
    /// <param name="isCacheBehind">Whether the operator first reads from a cache that may lag.</param>
    /// <param name="uid">The KvCluster's UID.</param>
    public Harness(int replicas = 3, TlsSpec? tls = null, bool isCacheBehind = false, string uid = Uid)
        : this(from: null, new ManualTime(Start), isCacheBehind, uid)
    {
        Api.Add(new V1KvCluster
        {
            Metadata = new() { Name = "demo", NamespaceProperty = "default", Uid = uid },
            Spec = new KvClusterSpec { Replicas = replicas, Tls = Ports.Only(tls) },
        });
    }

    private Harness(Harness? from, ManualTime clock, bool isCacheBehind, string uid = Uid)
    {
        Clock = clock;
        Api = from?.Api.Copy(CallFaultInjector, clock) ?? new MemoryApi(CallFaultInjector, clock);
        Members = from?.Members.Copy(Api, CallFaultInjector) ?? new SimulatedMembers(Api, CallFaultInjector);
        Kubelet = new SimulatedKubelet(Api, Members, clock);
        Snapshots = new SimulatedSnapshots(Api, clock);
        Restores = new SimulatedRestores(this);
        Folders = new SimulatedFolders(Api) { Archive = from?.Folders.Archive ?? "{}" };
        Invariants = new SafetyInvariants(Api, Members, uid);
        CallFaultInjector.CheckInvariants = Invariants.Judge;
        Cache = new LaggingObjects(Api);
        _cached = isCacheBehind ? Cache : new LiveObjects(Api);
        _rivalCache = new LaggingObjects(Api) { Lag = 3 };
        _reconciler = NewReconciler(_cached);
        _rival = NewReconciler(_rivalCache);
    }

    public CallFaultInjector CallFaultInjector { get; } = new();

    public ManualTime Clock { get; }

    public MemoryApi Api { get; }

    public SimulatedMembers Members { get; }

    public SimulatedKubelet Kubelet { get; }

    public SimulatedSnapshots Snapshots { get; }

    public SimulatedRestores Restores { get; }

    public SimulatedFolders Folders { get; }

    public SafetyInvariants Invariants { get; }

    public LaggingObjects Cache { get; }

    public List<string> Events { get; } = [];

    /// <summary>The errors of failed reconciles, in order.</summary>
    public List<string> Failures { get; } = [];

    /// <summary>Type, status and reason of all conditions that were ever written.</summary>
    public HashSet<(string Type, string Status, string Reason)> Reasons { get; } = [];

    /// <summary>All phases that were ever written.</summary>
    public HashSet<string> Phases { get; } = [];

    /// <summary>Used from the operator's next start. Without it, the operator uses finalizers.</summary>
    public DeletionWatch? Deletions { get; set; }

    /// <summary>If set, each pass also runs the archive's controller.</summary>
    internal SimulatedArchive? Archive { get; set; }

    /// <summary>If set, each pass also runs the controller of the users.</summary>
    internal SimulatedAuth? Auth { get; set; }

    /// <summary>If set, each pass also runs the controller of standbys and seals.</summary>
    internal SimulatedSite? Site { get; set; }

    /// <summary>The settings of the operator from its next start on. The simulated etcd has no pods, so by default it
    /// can be adopted anywhere.</summary>
    public OperatorDefaults Defaults { get; set; } = new() { AdoptionRanges = AddressRanges.Parse("0.0.0.0/0") };

    public int Deaths { get; private set; }

    public V1KvCluster? Cluster => Api.All<V1KvCluster>().SingleOrDefault();

    /// <summary>Copies the environment and gives the copy a new operator.</summary>
    public Harness Fork(bool isCacheBehind = false) => new(this, new ManualTime(Clock.GetUtcNow()), isCacheBehind);

    public void Change(Action<V1KvCluster> change) => Api.Change("demo", change);

    public void RestartOperator() => _reconciler = NewReconciler(_cached);

    /// <summary>Restarts the operator and its former leader with other timeouts.</summary>
    public void Use(PlanTimeouts times)
    {
        _times = times;
        RestartOperator();
        _rival = NewReconciler(_rivalCache);
    }

    /// <summary>Deletes the KvCluster, and then the objects that the garbage collector would delete.</summary>
    public async Task DeleteAsync()
    {
        if (Cluster!.HasFinalizer(Names.Finalizer))
            Api.MarkDeleted<V1KvCluster>("demo");
        else
            Api.Remove<V1KvCluster>("demo");
        await StepUntilAsync(() => Cluster is null);
        Api.Remove<V1Service>("demo");
        Api.Remove<V1Service>("demo-peers");
        Api.Remove<V1PodDisruptionBudget>("demo");
        Api.Remove<V1NetworkPolicy>("demo");
        foreach (V1Secret secret in Api.All<V1Secret>())
        {
            if (secret.OwnerReferences() is [{ Kind: "KvCluster" }])
                Api.Remove<V1Secret>(secret.Name());
        }
    }

    /// <summary>Creates the KvCluster again, with a new UID, and with only the TLS that the spec asks for.</summary>
    public void Apply(KvClusterSpec spec) =>
        ApplyAsWritten(spec.With(Ports.Only(spec.Tls), spec.NetworkPolicy, spec.Auth));

    /// <summary>Creates the KvCluster again, with a new UID.</summary>
    public void ApplyAsWritten(KvClusterSpec spec)
    {
        Api.Add(new V1KvCluster { Metadata = new() { Name = "demo", NamespaceProperty = "default" }, Spec = spec });
        Invariants.ClusterUid = Cluster!.Uid();
    }

    public V1PersistentVolumeClaim? ClaimOf(string member) =>
        Api.All<V1PersistentVolumeClaim>().SingleOrDefault(claim => claim.Name() == $"data-{member}");

    /// <summary>Lets time pass, with a step every ten seconds.</summary>
    public async Task RunAsync(int minutes)
    {
        for (int step = 0; step < minutes * 6; step++)
        {
            await StepAsync();
            Clock.Advance(TimeSpan.FromSeconds(8));
        }
    }

    /// <summary>Runs one reconcile and one simulation tick.</summary>
    public async Task<TimeSpan?> StepAsync()
    {
        TimeSpan? again = await PassAsync();
        Tick();
        return again;
    }

    /// <summary>Runs one reconcile.</summary>
    public async Task<TimeSpan?> PassAsync()
    {
        int deaths = Deaths;
        TimeSpan? again = await PassAsync(_reconciler, _cached);
        if (Deaths > deaths)
            _reconciler = NewReconciler(_cached);
        Note();
        return again;
    }

    /// <summary>Runs only the controller of the users, which may see a change before the cluster's controller does.
    /// </summary>
    public Task PassUsersAsync() => Auth!.PassAsync(_reconciler, _cached, new Listener(Events));

    /// <summary>Runs one reconcile of a former leader that has not noticed losing its lease.</summary>
    public async Task RivalPassAsync()
    {
        int deaths = Deaths;
        await PassAsync(_rival, _rivalCache);
        if (Deaths > deaths)
            _rival = NewReconciler(_rivalCache);
    }

    private async Task<TimeSpan?> PassAsync(ClusterReconciler reconciler, IClusterObjects cached)
    {
        try
        {
            TimeSpan? again = await reconciler.ReconcileAsync("default", "demo", CancellationToken.None);
            if (Site is not null)
                await Site.PassAsync(reconciler, cached, new Listener(Events));
            await new RestoreReconciler(Api, cached, reconciler, new Listener(Events), new OperatorDefaults(), Clock)
                .ReconcileAsync("default", "demo", CancellationToken.None);
            if (Archive is not null)
                await Archive.PassAsync();
            if (Auth is not null && Cluster is not null)
                await Auth.PassAsync(reconciler, cached, new Listener(Events));
            return again;
        }
        catch (OperatorDiedException exception)
        {
            Failures.Add(exception.Message);
            Deaths++;
        }
        catch (Exception exception) when (
            exception is KubernetesException or MemberCallException or HttpRequestException or TimeoutException)
        {
            Failures.Add(exception.Message); // the work queue would retry
        }

        return TimeSpan.Zero;
    }

    /// <summary>Advances the simulation by one tick.</summary>
    public void Tick()
    {
        Site?.Tick();
        Kubelet.Tick();
        Members.Tick();
        Snapshots.Tick();
        Folders.Tick();
        Restores.Tick();
        Archive?.Tick();
        Cache.Tick();
        _rivalCache.Tick();
        Clock.Advance(TimeSpan.FromSeconds(2));
    }

    /// <summary>Steps until the cluster reaches its desired state.</summary>
    public async Task SettleAsync(int stepsMax = 2000)
    {
        int quiet = 0;
        for (int step = 0; step < stepsMax && quiet < 3; step++)
        {
            await StepAsync();
            quiet = IsInDesiredState() ? quiet + 1 : 0;
        }

        Assert.True(quiet >= 3, Tell());
    }

    public async Task StepUntilAsync(Func<bool> isSo, int stepsMax = 2000)
    {
        for (int step = 0; step < stepsMax && !isSo(); step++)
            await StepAsync();
        Assert.True(isSo(), Tell());
    }

    public string Tell() =>
        $"{Cluster?.Status.Phase}: {Cluster?.Status.Message}\n" +
        $"Last events:\n{string.Join('\n', Events.TakeLast(30))}\n" +
        $"Last failures:\n{string.Join('\n', Failures.TakeLast(10))}";

    /// <summary>Whether both the simulated state and the status match the spec.</summary>
    public bool IsInDesiredState()
    {
        if (Cluster is not { Status.Phase: "Running" } cluster)
            return false;

        int replicas = cluster.Spec.Replicas;
        var layout = new ClusterLayout(cluster, new OperatorDefaults());
        V1Pod[] pods = [.. Api.All<V1Pod>().Where(pod => IsOurs(pod) && pod.GetLabel(Names.Member) is not null)];
        V1PersistentVolumeClaim[] claims =
        [
            .. Api.All<V1PersistentVolumeClaim>()
                .Where(claim => IsOurs(claim) && claim.GetLabel(Names.Retained) is null),
        ];
        return cluster.Status.ObservedGeneration == cluster.Generation() &&
            Members.VoterCount == replicas && Members.Members.Count == replicas &&
            Members.Members.All(line => Members.IsUp(SimulatedMembers.HostOf(line))) &&
            pods.Length == replicas && claims.Length == replicas &&
            pods.All(pod => pod.GetLabel(Names.Serving) == "true") &&
            claims.All(claim => claim.DeletionTimestamp() is null) &&
            claims.All(claim => claim.Status.Capacity!["storage"].ToInt64() == layout.VolumeBytes) &&
            cluster.Status.Members!.All(line => line.Phase == nameof(MemberPhase.Ready)) &&
            cluster.Status.Recovery is null && Api.All<V1KvRestore>().All(each => each.Status.EndedAt is not null) &&
            (cluster.Spec.Bootstrap?.FromEtcd is null || cluster.Status.Adoption?.AdoptedAt is not null) &&
            Auth?.IsSettled != false && IsAuthoritySteady(cluster) && IsUpdated(layout, pods);
    }

    public void Dispose() => Api.Dispose();

    private bool IsOurs(k8s.IKubernetesObject<V1ObjectMeta> entity) =>
        entity.GetAnnotation(Names.ClusterUid) == Invariants.ClusterUid;

    private static bool IsUpdated(ClusterLayout layout, V1Pod[] pods)
    {
        string template = MemberPod.HashOf(layout);
        return Array.TrueForAll(pods, pod => pod.GetAnnotation(Names.TemplateHash) == template);
    }

    private bool IsAuthoritySteady(V1KvCluster cluster)
    {
        if (new ClusterLayout(cluster, new OperatorDefaults()).Tls is null)
            return true;
        V1Secret? authority = Api.All<V1Secret>().SingleOrDefault(secret => secret.Name() == "demo-ca");
        string asked = cluster.GetAnnotation(Names.RotateAuthority) ?? "";
        return authority?.GetAnnotation(Names.RotateAuthority) == asked &&
            !authority!.Data!.Keys.Any(key => key.StartsWith("next-", StringComparison.Ordinal) ||
                key.StartsWith("previous-", StringComparison.Ordinal));
    }

    private void Note()
    {
        foreach (V1Condition condition in Cluster?.Status.Conditions ?? [])
            Reasons.Add((condition.Type, condition.Status, condition.Reason));
        if (Cluster?.Status.Phase is { } phase)
            Phases.Add(phase);
    }

    private ClusterReconciler NewReconciler(IClusterObjects cached) => new(
        Api,
        cached,
        Members,
        new CertificateManager(Api, Clock),
        new Listener(Events),
        Defaults,
        Clock)
    {
        Times = _times,
        Deletions = Deletions,
        Related = new RelatedObjects(
            _ => Api.All<V1KvSnapshot>(), _ => Api.All<V1KvUser>(), new(new Listener(Events), Clock)).StateOf,
    };

    private sealed class Listener(List<string> heard) : IClusterEvents, ISnapshotEvents
    {
        public void Publish(k8s.IKubernetesObject<V1ObjectMeta> about, bool isWarning, string reason, string message) =>
            heard.Add($"Restore {reason} {message}");

        public void Publish(V1KvCluster cluster, bool isWarning, string reason, string message) =>
            heard.Add($"{(isWarning ? "Warning" : "Normal")} {reason} {message}");

        public void LogStep(V1KvCluster cluster, string reason, string message) =>
            heard.Add($"Logged {reason} {message}");
    }
}
