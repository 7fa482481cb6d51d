using System.Diagnostics;
using System.Globalization;

namespace Kv.Sandbox.Processes;

/// <summary>A server process in its own session, so that Ctrl-C does not stop it before its clients.</summary>
internal sealed class ServerProcess : IAsyncDisposable
{
    private const int LinesMax = 50;

    private static readonly TimeSpan StopMax = TimeSpan.FromSeconds(10);

    private readonly Process _process;
    private readonly string? _readyLine;
    private readonly Queue<string> _lastLines = new();
    private readonly TaskCompletionSource _ready = new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ServerProcess(Process process, string? readyLine)
    {
        _process = process;
        _readyLine = readyLine;
    }

    public int Id => _process.Id;

    /// <summary>Completes when the process logs that it is ready. Fails with its last output if it exits first.
    /// </summary>
    public Task Ready => _ready.Task;

    public string LastLines
    {
        get
        {
            lock (_lastLines)
                return string.Join('\n', _lastLines);
        }
    }

    /// <param name="readyLine">Text in the log line that signals readiness, if there is one.</param>
    public static ServerProcess Start(string program, IReadOnlyList<string> arguments, string? readyLine = null)
    {
        var start = new ProcessStartInfo("setsid", [program, .. arguments])
        {
            RedirectStandardError = true,
            RedirectStandardOutput = true,
        };
        QuickStart.AddTo(start.Environment);
        Process process = Process.Start(start)
            ?? throw new InvalidOperationException($"{program} could not be started.");
        var server = new ServerProcess(process, readyLine);
        server.Read(Path.GetFileName(program));
        return server;
    }

    public async ValueTask DisposeAsync()
    {
        if (!_process.HasExited)
        {
            using var signal = Process.Start(
                "/bin/kill", ["-TERM", _process.Id.ToString(CultureInfo.InvariantCulture)]);
            try
            {
                await _process.WaitForExitAsync().WaitAsync(StopMax);
            }
            catch (TimeoutException)
            {
                _process.Kill();
                await _process.WaitForExitAsync();
            }
        }

        _process.Dispose();
    }

    private void Read(string name)
    {
        _process.OutputDataReceived += (_, line) => Take(line.Data);
        _process.ErrorDataReceived += (_, line) => Take(line.Data);
        _process.EnableRaisingEvents = true;
        _process.Exited += (_, _) => _ready.TrySetException(new IOException($"{name} ended:\n{LastLines}"));
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    private void Take(string? line)
    {
        if (line is null)
            return;
        lock (_lastLines)
        {
            _lastLines.Enqueue(line);
            if (_lastLines.Count > LinesMax)
                _lastLines.Dequeue();
        }

        if (_readyLine is not null && line.Contains(_readyLine, StringComparison.Ordinal))
            _ready.TrySetResult();
    }
}
