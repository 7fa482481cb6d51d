using System.Diagnostics;

namespace Kv.Interop.Tests.Processes;

/// <summary>Collects a process's output and lets tests wait for a line. Keeps only the first and last lines, where
/// errors usually appear.</summary>
public sealed class ProcessOutput
{
    private const int HeadMax = 200;
    private const int TailMax = 400;
    private const int StreamCount = 2;

    private readonly Lock _lock = new();
    private readonly List<string> _head = [];
    private readonly Queue<string> _tail = new();
    private readonly List<(Predicate<string> IsIt, TaskCompletionSource<bool> Said)> _waiting = [];
    private int _open = StreamCount;

    public ProcessOutput(Process process)
    {
        process.OutputDataReceived += (_, line) => Take(line.Data);
        process.ErrorDataReceived += (_, line) => Take(line.Data);
        process.BeginOutputReadLine();
        process.BeginErrorReadLine();
    }

    public string Text
    {
        get
        {
            lock (_lock)
                return string.Join('\n', [.. _head, .. _tail]);
        }
    }

    /// <summary>Whether a line containing <paramref name="text"/> was printed, or is printed within the timeout.
    /// </summary>
    public Task<bool> WaitForOutputAsync(string text, TimeSpan within) =>
        WaitForOutputAsync(line => line.Contains(text, StringComparison.Ordinal), within);

    /// <summary>Whether a matching line was printed, or is printed within the timeout.</summary>
    public async Task<bool> WaitForOutputAsync(Predicate<string> isIt, TimeSpan within)
    {
        Task<bool> said;
        lock (_lock)
        {
            if (_head.Concat(_tail).Any(line => isIt(line)))
                return true;
            if (_open == 0)
                return false;

            var source = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
            _waiting.Add((isIt, source));
            said = source.Task;
        }

        try
        {
            return await said.WaitAsync(within);
        }
        catch (TimeoutException)
        {
            return false;
        }
    }

    private void Take(string? line)
    {
        lock (_lock)
        {
            if (line is null)
                Close();
            else
                Keep(line);
        }
    }

    private void Keep(string line)
    {
        if (_head.Count < HeadMax)
        {
            _head.Add(line);
        }
        else
        {
            if (_tail.Count == TailMax)
                _tail.Dequeue();
            _tail.Enqueue(line);
        }

        foreach ((Predicate<string> isIt, TaskCompletionSource<bool> said) in _waiting)
        {
            if (isIt(line))
                said.TrySetResult(true);
        }
    }

    private void Close()
    {
        _open--;
        if (_open > 0)
            return;
        foreach ((_, TaskCompletionSource<bool> said) in _waiting)
            said.TrySetResult(false);
    }
}
