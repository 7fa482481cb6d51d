using Kv.Sandbox.Client;
using Kv.Sandbox.Kubelet;
using Kv.Sandbox.Loops;

namespace Kv.Sandbox.Cluster;

/// <summary>Runs the sandbox's caches, controllers and kubelet. They are ordinary API clients, so they also work with
/// another API server.</summary>
internal sealed class ClusterParts : IAsyncDisposable
{
    private static readonly TimeSpan Often = TimeSpan.FromSeconds(1);

    private readonly CancellationTokenSource _stop = new();
    private readonly List<WatchCache> _mirrors = [];
    private readonly List<Loop> _loops = [];
    private readonly List<Task> _running = [];
    private readonly LocalKubelet _kubelet;
    private readonly ServiceProxy _proxy;

    public ClusterParts(SandboxClient client, Uri server, string authorityPem, SandboxOptions options)
    {
        Directory = Path.Combine(options.Directory, "kubelet");
        WatchCache pods = Copy(client, ObjectPath.Core("pods"));
        WatchCache nodes = Copy(client, ObjectPath.Core("nodes"));
        WatchCache services = Copy(client, ObjectPath.Core("services"));
        WatchCache slices = Copy(client, ObjectPath.Of("discovery.k8s.io/v1", "endpointslices"));
        WatchCache claims = Copy(client, ObjectPath.Core("persistentvolumeclaims"));
        WatchCache volumes = Copy(client, ObjectPath.Core("persistentvolumes"));
        WatchCache classes = Copy(client, ObjectPath.Of("storage.k8s.io/v1", "storageclasses"));
        WatchCache budgets = Copy(client, ObjectPath.Of("policy/v1", "poddisruptionbudgets"));
        WatchCache jobs = Copy(client, ObjectPath.Of("batch/v1", "jobs"));
        WatchCache deployments = Copy(client, ObjectPath.Of("apps/v1", "deployments"));
        WatchCache spaces = Copy(client, ObjectPath.Core("namespaces"));
        WatchCache accounts = Copy(client, ObjectPath.Core("serviceaccounts"));
        WatchCache settings = Copy(client, ObjectPath.Core("configmaps"));
        var events = new EventWriter(client, "sandbox");
        _kubelet = new LocalKubelet(
            new KubeletOptions
            {
                Directory = Directory,
                Images = options.Images,
                Nodes = options.Nodes,
                Network = options.Network,
                Mark = options.Directory,
                Server = server,
                BackoffFirst = options.BackoffFirst,
                Log = options.Log,
            },
            client,
            pods);
        _proxy = new ServiceProxy(options.Network, services, slices, options.Log);
        string volumeRoot = Path.Combine(options.Directory, "volumes");
        var hosts = new HostsFile(Directory, services, slices);
        bool isAlone = options.UpstreamControlPlane is null;
        var provisioner = new VolumeLoop(client, claims, volumes, classes, pods, volumeRoot) { IsBinder = isAlone };
        Add("kubelet", Often, _ => _kubelet.RunRoundAsync(), options);
        Add("hosts", Often, _ => hosts.RunRoundAsync(), options);
        Add("proxy", Often, _ => _proxy.RunRoundAsync(), options);
        Add("volumes", Often, provisioner.RunRoundAsync, options);
        if (!isAlone)
            return; // the upstream controllers do the rest
        var scheduler = new SchedulerLoop(client, pods, nodes, claims, volumes, classes, events);
        var accountLoop = new AccountLoop(client, spaces, accounts, settings, authorityPem);
        Add("scheduler", Often, scheduler.RunRoundAsync, options);
        Add("services", Often, new ServiceLoop(client, services, pods, slices).RunRoundAsync, options);
        Add("budgets", Often, new BudgetLoop(client, budgets, pods).RunRoundAsync, options);
        Add("jobs", Often, new JobLoop(client, jobs, events).RunRoundAsync, options);
        Add("deployments", Often, new DeploymentLoop(client, deployments).RunRoundAsync, options);
        Add("garbage", Often, new GarbageCollectionLoop(client).RunRoundAsync, options, isWoken: false);
        Add("accounts", Often, accountLoop.RunRoundAsync, options);
    }

    /// <summary>The kubelet's working directory.</summary>
    public string Directory { get; }

    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _kubelet.StartAsync(cancellationToken);
        foreach (WatchCache mirror in _mirrors)
            _running.Add(Task.Run(() => mirror.RunAsync(_stop.Token), cancellationToken));
        await Task.WhenAll(_mirrors.Select(mirror => mirror.Listed)).WaitAsync(cancellationToken);
        foreach (Loop loop in _loops)
            _running.Add(Task.Run(() => loop.RunAsync(_stop.Token), cancellationToken));
        _running.Add(_kubelet.BeatAsync(_stop.Token));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        _proxy.Dispose();
        await _kubelet.DisposeAsync();
        _stop.Dispose();
    }

    private WatchCache Copy(SandboxClient client, string path)
    {
        var mirror = new WatchCache(client, path, WakeAll);
        _mirrors.Add(mirror);
        return mirror;
    }

    private void Add(
        string name, TimeSpan interval, Func<CancellationToken, Task> round, SandboxOptions options,
            bool isWoken = true)
    {
        var loop = new Loop(name, interval, round, options.Log) { IsWokenByChanges = isWoken };
        _loops.Add(loop);
    }

    // Wake every loop, because rounds are cheap and most changes affect nearly all loops.
    private void WakeAll()
    {
        foreach (Loop loop in _loops.Where(loop => loop.IsWokenByChanges))
            loop.Wake();
    }
}
