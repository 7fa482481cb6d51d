using System.Diagnostics;
using System.Text.RegularExpressions;

namespace Kv.Plugin.Kube;

/// <summary>A local port that <c>kubectl port-forward</c> connects to a pod's port, until this object is
/// disposed.</summary>
internal sealed partial class ForwardedPort : IDisposable
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);

    private readonly Process _process;
    private readonly TaskCompletionSource<string> _address = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Lock _gate = new();
    private string _lastError = "kubectl has ended";
    private bool _isClosed;

    private ForwardedPort(Process process)
    {
        _process = process;
        AppDomain.CurrentDomain.ProcessExit += OnExit;

        // kubectl's output is read for as long as kubectl runs, because kubectl prints a line for each connection and
        // would block on a full pipe.
        process.OutputDataReceived += (_, line) =>
        {
            if (Listening().Match(line.Data ?? "") is { Success: true } found)
                _address.TrySetResult(found.Groups[1].Value);
        };
        process.ErrorDataReceived += (_, line) =>
        {
            _lastError = line.Data ?? _lastError;
            if (line.Data is not null)
                return;
            _address.TrySetException(new PluginException($"cannot forward a port: {_lastError}"));
            _ended.TrySetResult();
        };
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    /// <summary>The local end of the connection, as host:port.</summary>
    public string Address { get; private set; } = "";

    /// <summary>Completes when kubectl has ended, and the port leads nowhere.</summary>
    public Task Ended => _ended.Task;

    /// <param name="localPort">The local port. If it is null, kubectl picks a free one.</param>
    public static Task<ForwardedPort> OpenAsync(Kubectl kubectl, string pod, int port, int? localPort = null) =>
        StartAsync(kubectl, pod, [$"pod/{pod}", $"{localPort}:{port}"]);

    /// <summary>Listens on the given port of 127.0.0.1, or on a free one if <paramref name="localPort"/> is 0.
    /// </summary>
    public static Task<ForwardedPort> OpenAtAsync(Kubectl kubectl, string pod, int port, int localPort) =>
        StartAsync(kubectl, pod, ["--address=127.0.0.1", $"pod/{pod}", $"{localPort}:{port}"]);

    public void Dispose()
    {
        // A second Ctrl-C can end the plugin on another thread, which must wait until kubectl is gone.
        lock (_gate)
        {
            if (_isClosed)
                return;
            _isClosed = true;
            _process.Kill(entireProcessTree: true);
            _process.WaitForExit(Patience); // Only then can another forward use the local port.
            _process.Dispose();
            AppDomain.CurrentDomain.ProcessExit -= OnExit;
        }
    }

    private static async Task<ForwardedPort> StartAsync(Kubectl kubectl, string pod, string[] arguments)
    {
        var forward = new ForwardedPort(kubectl.Start(["port-forward", .. arguments]));
        try
        {
            forward.Address = await forward._address.Task.WaitAsync(Patience, kubectl.Interrupted);
            return forward;
        }
        catch (TimeoutException)
        {
            throw new PluginException($"cannot forward a port: {pod} did not answer in {Patience.TotalSeconds} s");
        }
        finally
        {
            if (forward.Address.Length == 0)
                forward.Dispose();
        }
    }

    [GeneratedRegex(@"^Forwarding from (\S+) ->")]
    private static partial Regex Listening();

    private void OnExit(object? sender, EventArgs details) => Dispose();
}
