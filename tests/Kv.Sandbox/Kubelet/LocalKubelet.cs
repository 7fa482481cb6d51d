using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Kv.Kubernetes.Json;
using Kv.Sandbox.ApiServer.Patches;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Kubelet;

/// <summary>Runs the pods of several simulated nodes as local processes. It is an ordinary API client.</summary>
internal sealed class LocalKubelet : IAsyncDisposable
{
    private static readonly TimeSpan HeartbeatInterval = TimeSpan.FromSeconds(10);

    private readonly KubeletOptions _options;
    private readonly SandboxClient _client;
    private readonly WatchCache _pods;
    private readonly EventWriter _events;
    private readonly PodAddresses _addresses;
    private readonly LogEndpoint _logs;
    private readonly ConcurrentDictionary<string, (PodWorker Worker, Task Running)> _workers = new(
        StringComparer.Ordinal);
    private readonly CancellationTokenSource _stop = new();

    public LocalKubelet(KubeletOptions options, SandboxClient client, WatchCache pods)
    {
        _options = options;
        _client = client;
        _pods = pods;
        _events = new EventWriter(client, "kubelet");
        _addresses = new PodAddresses(options.Network);
        _logs = new LogEndpoint(Find);
        Directory.CreateDirectory(options.Directory);
        LaunchScript.WriteTo(options.Directory);
        HostsFile.Create(options.Directory);
    }

    private string HostAddress => _options.Network.Host.ToString();

    /// <summary>Starts the log server and registers the nodes.</summary>
    public async Task StartAsync(CancellationToken cancellationToken)
    {
        await _logs.StartAsync(HostAddress, cancellationToken);
        foreach ((string name, string zone) in _options.Nodes)
            await RegisterAsync(name, zone, cancellationToken);
    }

    /// <summary>Starts new pods, updates running ones and stops deleted ones.</summary>
    public Task RunRoundAsync()
    {
        HashSet<string> present = [with(StringComparer.Ordinal)];
        foreach (JsonObject pod in _pods.All)
        {
            string uid = pod.Text("metadata", "uid") ?? "";
            present.Add(uid);
            if (_workers.TryGetValue(uid, out (PodWorker Worker, Task Running) known))
                known.Worker.Update(pod);
            else if (IsOurs(pod))
                Begin(pod, uid);
        }

        foreach ((string uid, (PodWorker worker, Task running)) in _workers)
        {
            if (!present.Contains(uid))
                worker.OnDeleted();
            if (running.IsCompleted && !present.Contains(uid) && _workers.TryRemove(uid, out _))
                _addresses.Return(worker.Address);
        }

        return Task.CompletedTask;
    }

    /// <summary>Sends node heartbeats until stopped.</summary>
    public async Task BeatAsync(CancellationToken cancellationToken)
    {
        using var timer = new PeriodicTimer(HeartbeatInterval);
        try
        {
            do
            {
                foreach ((string name, _) in _options.Nodes)
                    await TryBeatAsync(name, cancellationToken);
            }
            while (await timer.WaitForNextTickAsync(cancellationToken));
        }
        catch (OperationCanceledException) when (cancellationToken.IsCancellationRequested)
        {
            // Stopped.
        }
    }

    /// <summary>Stops all pod processes without deleting the Pod objects.</summary>
    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_workers.Values.Select(each => each.Running));
        await _logs.DisposeAsync();
        _stop.Dispose();
    }

    private PodWorker? Find(string space, string name) => _workers.Values
        .Select(each => each.Worker).LastOrDefault(worker => worker.Key == $"{space}/{name}");

    // A finished pod never runs again, even after a kubelet restart.
    private bool IsOurs(JsonObject pod) =>
        _options.Nodes.Any(node => node.Name == pod.Text("spec", "nodeName"))
        && pod.Text("status", "phase") is not ("Succeeded" or "Failed");

    private void Begin(JsonObject pod, string uid)
    {
        var place = new PodPlacement(_addresses.Take(), HostAddress, ManagedFields.Writer.Now);
        var worker = new PodWorker(_options, _client, _events, pod, place);
        _workers[uid] = (worker, Task.Run(() => worker.RunAsync(_stop.Token)));
    }

    private async Task TryBeatAsync(string name, CancellationToken cancellationToken)
    {
        try
        {
            string path = ObjectPath.Of("coordination.k8s.io/v1", "leases", "kube-node-lease", name);
            string now = MicroTimeConverter.ToText(DateTime.UtcNow);
            await _client.SendAsync(HttpMethod.Patch, path + "?fieldManager=kubelet&force=true", new JsonObject
            {
                ["apiVersion"] = "coordination.k8s.io/v1",
                ["kind"] = "Lease",
                ["metadata"] = new JsonObject { ["name"] = name },
                ["spec"] = new JsonObject
                {
                    ["holderIdentity"] = name,
                    ["leaseDurationSeconds"] = 40,
                    ["renewTime"] = now,
                },
            }, "application/apply-patch+yaml", cancellationToken);
        }
        catch (Exception fault) when (fault is ApiFaultException or HttpRequestException)
        {
            _options.Log($"node {name}: {fault.Message}");
        }
    }

    private async Task RegisterAsync(string name, string zone, CancellationToken cancellationToken)
    {
        string path = ObjectPath.Core("nodes", name: name);
        if (await _client.FindAsync(path, cancellationToken) is null)
        {
            await _client.CreateAsync(ObjectPath.Core("nodes"), new JsonObject
            {
                ["metadata"] = new JsonObject
                {
                    ["name"] = name,
                    ["labels"] = new JsonObject
                    {
                        ["kubernetes.io/hostname"] = name,
                        ["kubernetes.io/os"] = "linux",
                        ["topology.kubernetes.io/zone"] = zone,
                        ["topology.kubernetes.io/region"] = "sandbox",
                    },
                },
                ["spec"] = new JsonObject(),
            }, cancellationToken);
        }

        JsonObject capacity = new()
        {
            ["cpu"] = "8",
            ["memory"] = "16Gi",
            ["pods"] = "110",
            ["ephemeral-storage"] = "100Gi"
        };
        await _client.MergeAsync(path + "/status", new JsonObject
        {
            ["status"] = new JsonObject
            {
                ["capacity"] = capacity.Copy(),
                ["allocatable"] = capacity,
                ["conditions"] = new JsonArray(new JsonObject
                {
                    ["type"] = "Ready",
                    ["status"] = "True",
                    ["reason"] = "KubeletReady",
                    ["message"] = "the sandbox runs its pods as processes",
                    ["lastHeartbeatTime"] = ManagedFields.Writer.Now,
                    ["lastTransitionTime"] = ManagedFields.Writer.Now,
                }),
                ["addresses"] = new JsonArray(
                    new JsonObject { ["type"] = "InternalIP", ["address"] = HostAddress },
                    new JsonObject { ["type"] = "Hostname", ["address"] = name }),
                ["daemonEndpoints"] = new JsonObject
                {
                    ["kubeletEndpoint"] = new JsonObject { ["Port"] = _logs.Port },
                },
                ["nodeInfo"] = new JsonObject
                {
                    ["kubeletVersion"] = "v1.32.0+kv-sandbox",
                    ["operatingSystem"] = "linux",
                    ["containerRuntimeVersion"] = "processes",
                },
            },
        }, cancellationToken);
    }
}
