using System.Collections.Concurrent;
using System.Diagnostics;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.RealClients;

/// <summary>A running application, and what it has lost. <c>tests/clients/README.md</c> describes its output.</summary>
internal sealed class RunningClient : IDisposable
{
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(45);

    private readonly Process _process;
    private readonly ProcessOutput _output;
    private readonly ConcurrentQueue<string> _lines = new();

    public RunningClient(ClientProgram program, IEnumerable<string> endpoints)
    {
        Name = program.Name;
        var start = new ProcessStartInfo(program.Command[0], [.. program.Command[1..], Name, .. endpoints])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach (string proxy in new[] { "http_proxy", "https_proxy", "all_proxy", "grpc_proxy" })
        {
            start.Environment.Remove(proxy);
            start.Environment.Remove(proxy.ToUpperInvariant());
        }

        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => _lines.Enqueue(line.Data ?? "");
        _process.ErrorDataReceived += (_, line) => _lines.Enqueue($"  {line.Data}");
        _output = new ProcessOutput(_process);
    }

    public string Name { get; }

    /// <summary>The details of each kind of loss: "progress", "events", "lease" or "lock".</summary>
    public ConcurrentDictionary<string, string> Losses { get; } = new();

    public string Messages => string.Join('\n', _lines.Where(line => !IsEvent(line)).TakeLast(400));

    public Task SendAsync(string signal) => ProgramRun.StartAsync("/bin/kill", ["-" + signal, $"{_process.Id}"]);

    /// <summary>Waits for a line. A client that has missed one is not waited for again.</summary>
    public async Task ExpectAsync(string line, string occasion)
    {
        if (!Losses.ContainsKey("progress") && !await _output.WaitForOutputAsync(each => each == line, WaitMax))
            Losses["progress"] = $"no \"{line}\" after {occasion}";
    }

    /// <summary>Waits for a line, and fails the test if it does not come.</summary>
    public async Task MustPrintAsync(Predicate<string> isIt, string what) =>
        Assert.True(await _output.WaitForOutputAsync(isIt, WaitMax), $"{Name} did not print {what}.\n{Messages}");

    public bool HasPrinted(string line) => _lines.Contains(line);

    /// <summary>Records the losses that the output shows. Repeats are allowed, since the writer retries.</summary>
    public void CheckOutput(IReadOnlyList<string> written)
    {
        string[] seen = [.. _lines.Where(IsEvent).Distinct()];
        if (!seen.SequenceEqual(written))
            Losses["events"] = $"{seen.Length} of {written.Count}, without {written.Except(seen).FirstOrDefault()}";
        foreach (string line in _lines.Where(line => line.StartsWith("lost ", StringComparison.Ordinal)))
            Losses[line["lost ".Length..]] = "reported by the client";
    }

    public override string ToString()
    {
        int reopened = _lines.Count(line => line.StartsWith("reopened ", StringComparison.Ordinal));
        string lost = Losses.IsEmpty ? "nothing" : string.Join(' ', Losses);
        return $"{Name} got {_lines.Count(IsEvent)} events, reopened {reopened} watches, and lost {lost}";
    }

    public void Dispose()
    {
        _process.Kill(entireProcessTree: true);
        _process.Dispose();
    }

    private static bool IsEvent(string line) => line.StartsWith("/events/", StringComparison.Ordinal);
}
