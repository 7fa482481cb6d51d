using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using System.Text.Json.Nodes;
using Kv.Sandbox.Client;
using Kv.Sandbox.Json;
using Kv.Sandbox.Processes;

namespace Kv.Sandbox.Kubelet;

/// <summary>Runs one container, restarts it according to the restart policy, and tracks its state.</summary>
[SuppressMessage("Reliability", "CA1001", Justification = "A token source without a timer holds nothing.")]
internal sealed class ContainerRunner(
    KubeletOptions options, SandboxClient client, PodEnvironment site, JsonObject container, string restartPolicy)
{
    private static readonly TimeSpan CalmTime = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(2);

    private readonly CancellationTokenSource _stopping = new();
    private ContainerProcess? _process;
    private ContainerLog? _log;
    private bool _hasReadiness;
    private bool _isReadinessGood;
    private string? _killReason;

    public string Name { get; } = container.Text("name") ?? "";

    public string Image { get; } = container.Text("image") ?? "";

    public ContainerState State { get; private set; } = ContainerState.Waiting("ContainerCreating");

    public ContainerState? LastState { get; private set; }

    public int RestartCount { get; private set; }

    public bool IsStarted { get; private set; }

    public bool IsReady => State.Name == "running" && IsStarted && (!_hasReadiness || _isReadinessGood);

    /// <summary>Whether this is an init container.</summary>
    public bool IsInitial { get; init; }

    /// <summary>Identifies the process of the latest run.</summary>
    public string ContainerId => _process is null ? "" : $"process://{_process.Id}";

    /// <summary>Whether it has ended and will not start again.</summary>
    public bool IsOver { get; private set; }

    public ContainerLog? Log => _log;

    public ContainerLog? PreviousLog { get; private set; }

    /// <summary>Runs until the container has finished or its pod is stopped.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        using var linked = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, _stopping.Token);
        TimeSpan backoff = options.BackoffFirst;
        try
        {
            while (true)
            {
                DateTime begun = DateTime.UtcNow;
                int code = await RunOnceAsync(linked.Token);
                bool isAgain = restartPolicy == "Always" || (restartPolicy == "OnFailure" && code != 0);
                if (!isAgain || _stopping.IsCancellationRequested)
                    break;
                if (DateTime.UtcNow - begun > CalmTime)
                    backoff = options.BackoffFirst;
                LastState = State;
                await BackOffAsync(backoff, linked.Token);
                backoff = TimeSpan.FromTicks(Math.Min(backoff.Ticks * 2, options.BackoffMax.Ticks));
                RestartCount++;
            }
        }
        catch (OperationCanceledException) when (linked.IsCancellationRequested)
        {
            // The pod is stopping.
        }

        IsOver = true;
        site.OnChange();
    }

    /// <summary>Stops the container without restarting it.</summary>
    public async Task StopAsync(TimeSpan grace)
    {
        await _stopping.CancelAsync();
        if (_process is { } process)
            await process.StopAsync(grace);
    }

    private async Task BackOffAsync(TimeSpan backoff, CancellationToken cancellationToken)
    {
        if (backoff <= options.BackoffFirst)
        {
            await Pause.ForAsync(TimeSpan.FromMilliseconds(100), cancellationToken); // the first restart has no backoff
            return;
        }

        string message = $"back-off {backoff.TotalSeconds:0}s restarting failed container={Name} pod={site.PodName}";
        Set(ContainerState.Waiting("CrashLoopBackOff", message));
        site.Tell("Warning", "BackOff", $"Back-off restarting failed container {Name} in pod {site.PodName}");
        await Pause.ForAsync(backoff, cancellationToken);
    }

    private async Task<int> RunOnceAsync(CancellationToken cancellationToken)
    {
        (LocalImage image, Dictionary<string, string> variables) = await PrepareAsync(cancellationToken);
        PreviousLog = _log;
        _log = new ContainerLog(site.LogPathOf(Name, RestartCount));
        DateTime started = DateTime.UtcNow;
        try
        {
            _process = ContainerProcess.Start(site.CommandOf(container, image, variables), variables, _log);
        }
        catch (Win32Exception fault)
        {
            Set(ContainerState.Terminated(started, 128, "StartError", fault.Message));
            return 128;
        }

        // If StopAsync ran while the process was starting, it has missed the process.
        Interlocked.MemoryBarrier();
        if (_stopping.IsCancellationRequested)
            _process.Signal(SystemCalls.Kill);

        site.Tell("Normal", "Started", $"Started container {Name}");
        IsStarted = container.Map("startupProbe") is null;
        _hasReadiness = container.Map("readinessProbe") is not null;
        _isReadinessGood = false;
        _killReason = null;
        Set(ContainerState.Running(started));
        using var probing = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        Task probes = ProbeAsync(_process, variables, probing.Token);
        int code = await _process.Ended;
        await probing.CancelAsync();
        await probes;
        IsStarted = false;
        string reason = code == 0 ? "Completed" : "Error";
        string message = site.ReadMessage(container);
        if (message.Length == 0 && code != 0)
            message = _killReason ?? _log.LastLine ?? "";
        Set(ContainerState.Terminated(started, code, reason, message));
        return code;
    }

    /// <summary>Waits until the image and all sources of environment variables exist.</summary>
    private async Task<(LocalImage Image, Dictionary<string, string> Variables)> PrepareAsync(
        CancellationToken cancellationToken)
    {
        TimeSpan pause = RetryPause;
        while (true)
        {
            LocalImage? image = options.Images.Find(Image);
            (Dictionary<string, string> variables, string? fault) =
                await PodFields.ReadEnvironmentAsync(client, site.Pod, container, cancellationToken);
            if (image is not null && fault is null)
            {
                foreach ((string name, string value) in image.Variables)
                    variables.TryAdd(name, value);
                variables["KV_SANDBOX"] = options.Mark;
                variables.TryAdd("KUBERNETES_SERVICE_HOST", options.Server.Host);
                variables.TryAdd("KUBERNETES_SERVICE_PORT", $"{options.Server.Port}");
                QuickStart.AddTo(variables!);
                HostLibraries.AddTo(variables);
                return (image, variables);
            }

            if (image is null)
            {
                bool isFirst = State.Reason != "ImagePullBackOff";
                string message = $"failed to pull image \"{Image}\": it is not among the images of this sandbox";
                Set(ContainerState.Waiting("ErrImagePull", message));
                if (isFirst)
                    site.Tell("Warning", "Failed", $"Failed to pull image \"{Image}\"");
                await Pause.ForAsync(RetryPause / 4, cancellationToken);
                Set(ContainerState.Waiting("ImagePullBackOff", $"Back-off pulling image \"{Image}\""));
            }
            else
            {
                Set(ContainerState.Waiting("CreateContainerConfigError", fault!));
                site.Tell("Warning", "Failed", $"Error: {fault}");
            }

            await Pause.ForAsync(pause, cancellationToken);
            pause = TimeSpan.FromTicks(Math.Min(pause.Ticks * 2, options.BackoffMax.Ticks));
        }
    }

    private async Task ProbeAsync(
        ContainerProcess process, Dictionary<string, string> variables, CancellationToken cancellationToken)
    {
        if (container.Map("startupProbe") is { } startup)
        {
            await LoopOf(startup, variables, (isGood, why) =>
            {
                IsStarted |= isGood;
                if (!isGood)
                    KillFor(process, "Startup", why);
                site.OnChange();
            }).RunAsync(endsWithSuccess: true, cancellationToken);
        }

        List<Task> loops = [];
        if (container.Map("livenessProbe") is { } liveness)
        {
            loops.Add(LoopOf(liveness, variables, (isGood, why) =>
            {
                if (!isGood)
                    KillFor(process, "Liveness", why);
            }).RunAsync(endsWithSuccess: false, cancellationToken));
        }

        if (container.Map("readinessProbe") is { } readiness)
        {
            loops.Add(LoopOf(readiness, variables, (isGood, why) =>
            {
                _isReadinessGood = isGood;
                if (!isGood)
                    site.Tell("Warning", "Unhealthy", $"Readiness probe failed: {why}");
                site.OnChange();
            }).RunAsync(endsWithSuccess: false, cancellationToken));
        }

        await Task.WhenAll(loops);
    }

    private ProbeLoop LoopOf(JsonObject source, Dictionary<string, string> variables, Action<bool, string> tell)
    {
        var probe = new Probe(
            source, container, site.Address,
            (command, cancellationToken) => site.RunAsync(container, command, variables, cancellationToken));
        return new ProbeLoop(source, probe, tell);
    }

    private void KillFor(ContainerProcess process, string kind, string why)
    {
        _killReason = $"{kind} probe failed: {why}";
        site.Tell("Warning", "Unhealthy", _killReason);
        site.Tell("Normal", "Killing", $"Container {Name} failed {kind.ToLowerInvariant()} probe, will be restarted");
        _ = process.StopAsync(site.Grace);
    }

    private void Set(ContainerState state)
    {
        State = state;
        site.OnChange();
    }
}
