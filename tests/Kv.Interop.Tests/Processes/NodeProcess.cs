using System.Diagnostics;

namespace Kv.Interop.Tests.Processes;

/// <summary>A running kv-node or etcd process. Its output is captured for failure messages.</summary>
public sealed class NodeProcess : IAsyncDisposable
{
    private const string ReadyLine = "ready to serve client requests";

    private static readonly TimeSpan StartMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan StopMax = TimeSpan.FromSeconds(60);

    private readonly Process _process;
    private readonly ProcessOutput _output;

    private NodeProcess(NodeProgram program, NodeSettings settings, Process process)
    {
        Program = program;
        Settings = settings;
        _process = process;
        _output = new ProcessOutput(process);
    }

    public NodeProgram Program { get; }

    public NodeSettings Settings { get; }

    /// <summary>"host:port" for clients.</summary>
    public string Endpoint => Settings.ClientAddress;

    public Uri Url => new($"{Settings.ClientScheme}://{Settings.ClientAddress}");

    public int Id => _process.Id;

    public bool HasExited => _process.HasExited;

    /// <summary>The combined stdout and stderr; the middle may be omitted.</summary>
    public string Output => _output.Text;

    /// <summary>Starts the node without waiting for it to serve.</summary>
    public static NodeProcess Launch(NodeProgram program, NodeSettings settings)
    {
        string[] command = settings.Limits.Count == 0
            ? [program.File, .. settings.Arguments]
            : ["prlimit", .. settings.Limits, program.File, .. settings.Arguments];
        command = [.. settings.Wrapper, .. command];
        command = settings.Cgroup?.Wrap(command) ?? command;
        var start = new ProcessStartInfo(command[0], command.Skip(1))
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            WorkingDirectory = Path.GetDirectoryName(settings.DataDirectory),
        };
        foreach ((string name, string value) in settings.Environment)
            start.Environment[name] = value;
        return new NodeProcess(program, settings, Process.Start(start)!);
    }

    /// <summary>Starts the node and returns once it serves clients.</summary>
    public static async Task<NodeProcess> StartAsync(NodeProgram program, NodeSettings settings)
    {
        NodeProcess node = Launch(program, settings);
        try
        {
            if (!await node._output.WaitForOutputAsync(ReadyLine, StartMax))
                throw new InvalidOperationException($"{program} does not serve.\n{node.Output}");

            return node;
        }
        catch
        {
            await node.DisposeAsync();
            throw;
        }
    }

    /// <summary>Starts a node that is expected to exit, and returns the exited process. Fails the test if it serves
    /// instead.</summary>
    public static async Task<NodeProcess> StartToFailAsync(NodeProgram program, NodeSettings settings)
    {
        NodeProcess node = Launch(program, settings);
        if (await node._output.WaitForOutputAsync(ReadyLine, StartMax))
        {
            await node.DisposeAsync();
            Assert.Fail($"{program} was to stop, but serves.\n{node.Output}");
        }

        await node.WaitForExitAsync();
        return node;
    }

    public int ExitCode => _process.ExitCode;

    /// <summary>Waits for an output line containing <paramref name="text"/>. Returns false if the node exits or the
    /// wait times out.</summary>
    public Task<bool> WaitForOutputAsync(string text, TimeSpan within) => _output.WaitForOutputAsync(text, within);

    /// <summary>Waits for an output line that matches <paramref name="isIt"/>.</summary>
    public Task<bool> WaitForOutputAsync(Predicate<string> isIt, TimeSpan within) =>
        _output.WaitForOutputAsync(isIt, within);

    /// <summary>Sends SIGTERM and waits for the process to exit.</summary>
    public async Task StopAsync()
    {
        await SendAsync("TERM");
        await WaitForExitAsync();
    }

    /// <summary>Sends SIGKILL, so that no shutdown code runs.</summary>
    public async Task KillAsync()
    {
        _process.Kill();
        await WaitForExitAsync();
    }

    /// <summary>Sends a signal, by name without SIG.</summary>
    public async Task SendAsync(string signal)
    {
        if (!_process.HasExited)
            await ProgramRun.StartAsync("/bin/kill", ["-" + signal, $"{_process.Id}"]);
    }

    /// <summary>Sends SIGSTOP and waits for its effect: the threads run on until one of them has handled it.</summary>
    public async Task PauseAsync()
    {
        await SendAsync("STOP");
        using var deadline = new CancellationTokenSource(StopMax);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!IsStopped(await File.ReadAllTextAsync($"/proc/{_process.Id}/status", deadline.Token)))
            await timer.WaitForNextTickAsync(deadline.Token);

        static bool IsStopped(string status) => status.Contains("State:\tT", StringComparison.Ordinal);
    }

    /// <summary>Waits for the process to exit on its own, and fails the test on timeout.</summary>
    public async Task WaitForExitAsync()
    {
        try
        {
            await _process.WaitForExitAsync().WaitAsync(StopMax);
        }
        catch (TimeoutException)
        {
            _process.Kill();
            Assert.Fail($"{Program} has not ended within {StopMax}.\n{Output}");
        }
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            _process.Kill();
            await _process.WaitForExitAsync();
        }

        _process.Dispose();
    }
}
