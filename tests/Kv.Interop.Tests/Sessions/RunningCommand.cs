using System.Diagnostics;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Sessions;

/// <summary>A background command of a session, such as a watch.</summary>
public sealed class RunningCommand : IDisposable
{
    private static readonly TimeSpan LinesMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan LineMax = TimeSpan.FromSeconds(90);

    private readonly Process _process;
    private readonly Lock _lock = new();
    private readonly List<string> _lines = [];
    private Predicate<List<string>> _isEnough = _ => false;
    private TaskCompletionSource _enough = NewSource();

    public RunningCommand(
        string file,
        IReadOnlyList<string> arguments,
        IReadOnlyDictionary<string, string> environment)
    {
        var start = new ProcessStartInfo(file, arguments)
        {
            RedirectStandardInput = true,
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string value) in environment)
            start.Environment[name] = value;

        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => Take(line.Data);
        _process.ErrorDataReceived += (_, line) => Take(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public int Id => _process.Id;

    public async Task TypeAsync(string text)
    {
        await _process.StandardInput.WriteLineAsync(text);
        await _process.StandardInput.FlushAsync();
    }

    /// <summary>Waits for this many lines in total. A timeout is not an error here; the later comparison shows the
    /// difference.</summary>
    public Task WaitForLinesAsync(int count) => IsEnoughAsync(lines => lines.Count >= count, LinesMax);

    /// <summary>Waits for a line with this prefix at any position, because retry messages may precede it.</summary>
    public async Task WaitForLineAsync(string start)
    {
        bool isThere = await IsEnoughAsync(
            lines => lines.Exists(line => line.StartsWith(start, StringComparison.Ordinal)), LineMax);
        if (!isThere)
            Assert.Fail($"no line starts with \"{start}\":\n{string.Join('\n', Lines)}");
    }

    /// <summary>Sends SIGINT, as Ctrl-C would.</summary>
    public Task InterruptAsync() => ProgramRun.StartAsync("/bin/kill", ["-INT", $"{_process.Id}"]);

    /// <summary>Ends the command, and returns what it printed.</summary>
    public async Task<IReadOnlyList<string>> EndAsync()
    {
        if (!_process.HasExited)
            _process.Kill();
        await _process.WaitForExitAsync();
        return Lines;
    }

    public void Dispose()
    {
        if (!_process.HasExited)
            _process.Kill();
        _process.Dispose();
    }

    // The output so far.
    private IReadOnlyList<string> Lines
    {
        get
        {
            lock (_lock)
                return [.. _lines];
        }
    }

    private async Task<bool> IsEnoughAsync(Predicate<List<string>> isEnough, TimeSpan timeMax)
    {
        Task enough;
        lock (_lock)
        {
            if (isEnough(_lines))
                return true;
            _isEnough = isEnough;
            _enough = NewSource();
            enough = _enough.Task;
        }

        try
        {
            await enough.WaitAsync(timeMax);
            return true;
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private static TaskCompletionSource NewSource() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Take(string? line)
    {
        lock (_lock)
        {
            // Skip the client's log lines, which vary when it is killed.
            if (line is null || line.StartsWith("{\"level\":", StringComparison.Ordinal))
                return;
            _lines.Add(line);
            if (_isEnough(_lines))
                _enough.TrySetResult();
        }
    }
}
