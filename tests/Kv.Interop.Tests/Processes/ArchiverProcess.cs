using System.Diagnostics;
using System.Text.Json.Nodes;

namespace Kv.Interop.Tests.Processes;

/// <summary>A running <c>kv-node archive run</c> that stores a segment every second.</summary>
internal sealed class ArchiverProcess : IAsyncDisposable
{
    // The archiver lowers its priority, so it gets little CPU time beside other tests.
    private static readonly TimeSpan WaitMax = TimeSpan.FromMinutes(5);

    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://{Loopback.NextAddress()}") };
    private readonly Process _process;
    private readonly ProcessOutput _output;

    /// <param name="follows">Runs a standby instead.</param>
    /// <param name="program">By default, this release.</param>
    public ArchiverProcess(
        IEnumerable<string> flags,
        IReadOnlyDictionary<string, string>? variables = null,
        bool follows = false,
        NodeProgram? program = null)
    {
        string[] command = follows ? ["follow"] : ["run", "--interval=1s"];
        var start = new ProcessStartInfo(
            (program ?? NodeProgram.Ours).File,
            ["archive", .. command, $"--listen={_http.BaseAddress!.Authority}", .. flags])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };
        foreach ((string name, string value) in variables ?? new Dictionary<string, string>())
            start.Environment[name] = value;
        _process = Process.Start(start)!;
        _output = new ProcessOutput(_process);
    }

    public string Output => _output.Text;

    public Task<string> GetAsync(string path) => _http.GetStringAsync(new Uri(path, UriKind.Relative));

    /// <summary>Waits until the archive has a revision.</summary>
    public Task<JsonNode> UntilAsync(long revision) => UntilAsync(status => (long?)status["untilRevision"] >= revision);

    public async Task<JsonNode> UntilAsync(Func<JsonNode, bool> isSo)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (JsonNode? status = null; ; await timer.WaitForNextTickAsync())
        {
            Assert.True(
                !_process.HasExited && Stopwatch.GetElapsedTime(start) < WaitMax,
                $"The archiver says {status}\n{_output.Text}");
            try
            {
                if (isSo(status = JsonNode.Parse(await GetAsync("/status"))!))
                    return status;
            }
            catch (HttpRequestException)
            {
                // It does not listen yet.
            }
        }
    }

    /// <summary>Sends SIGTERM, and returns the exit code.</summary>
    public async Task<int> StopAsync()
    {
        await ProgramRun.StartAsync("/bin/kill", [$"{_process.Id}"]);
        await _process.WaitForExitAsync().WaitAsync(WaitMax);
        return _process.ExitCode;
    }

    public async Task MustStopCleanlyAsync()
    {
        int code = await StopAsync();
        Assert.True(code == 0, $"The exit code is {code}.\n{Output}");
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _http.Dispose();
    }
}
