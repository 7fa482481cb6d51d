using System.Collections.Concurrent;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Text.RegularExpressions;

namespace Kv.Operator.Tests.Fleet;

/// <summary>Runs kv-operator with its production runtime settings, and reads what it uses.</summary>
internal sealed partial class OperatorProcess : IAsyncDisposable
{
    private const int LinesKept = 20;

    private static readonly IPEndPoint Metrics = new(IPAddress.Parse("127.88.0.3"), 28081);

    private readonly HttpClient _http = new() { BaseAddress = new Uri($"http://{Metrics}") };
    private readonly ConcurrentQueue<string> _log = new();
    private readonly Process _process;

    /// <param name="memoryLimitBytes">As in a container, the runtime keeps its heap within three quarters of it.
    /// </param>
    public OperatorProcess(string kubeconfig, long memoryLimitBytes, params string[] flags)
    {
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "kv-operator"),
        [
            $"--kubeconfig={kubeconfig}", "--lease-namespace=default", $"--metrics-address={Metrics}",
            $"--health-address={Metrics.Address}:{Metrics.Port + 1}", .. flags,
        ])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        };

        // tests/run.sh sets these, and production does not.
        start.Environment.Remove("DOTNET_EnableWriteXorExecute");
        start.Environment.Remove("DOTNET_ThreadPool_UnfairSemaphoreSpinLimit");

        // As in Dockerfile.operator.
        start.Environment["DOTNET_JitHostMaxSlabCache"] = "0";
        start.Environment["MALLOC_ARENA_MAX"] = "1";
        start.Environment["MALLOC_MMAP_THRESHOLD_"] = "32768";
        start.Environment["DOTNET_GCHeapHardLimit"] = $"{memoryLimitBytes / 4 * 3:x}";
        _process = Process.Start(start)!;
        _process.OutputDataReceived += (_, line) => Keep(line.Data);
        _process.ErrorDataReceived += (_, line) => Keep(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    public bool HasExited => _process.HasExited;

    /// <summary>The first line that reports a bug; null if there is none.</summary>
    public string? FirstError { get; private set; }

    public string LastLines => string.Join('\n', _log);

    public TimeSpan CpuTime => _process.TotalProcessorTime;

    /// <summary>The most resident memory that it has had, including its program files.</summary>
    public long PeakBytes
    {
        get
        {
            string line = File.ReadLines($"/proc/{_process.Id}/status")
                .Single(each => each.StartsWith("VmHWM:", StringComparison.Ordinal));
            return long.Parse(line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[^2], provider: null) << 10;
        }
    }

    /// <returns>Null if it does not listen yet.</returns>
    public async Task<HttpResponseMessage?> GetAsync(string path)
    {
        try
        {
            return await _http.GetAsync(path);
        }
        catch (HttpRequestException)
        {
            return null;
        }
    }

    /// <summary>Adds up all series of a metric.</summary>
    /// <returns>Null if it has none yet.</returns>
    public async Task<double?> SumAsync(string metric)
    {
        using HttpResponseMessage? page = await GetAsync("/metrics");
        double[] values =
        [
            .. Series().Matches(page is null ? "" : await page.Content.ReadAsStringAsync())
                .Where(series => series.Groups[1].Value == metric)
                .Select(series => double.Parse(series.Groups[2].Value, CultureInfo.InvariantCulture)),
        ];
        return values.Length > 0 ? values.Sum() : null;
    }

    public async ValueTask DisposeAsync()
    {
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _http.Dispose();
    }

    [GeneratedRegex(@"(?m)^(\w+)\{[^}]*\} (\S+)$", RegexOptions.CultureInvariant)]
    private static partial Regex Series();

    private void Keep(string? line)
    {
        if (line is null)
            return;
        if (line.Contains("\"LogLevel\":\"Error\"", StringComparison.Ordinal))
            FirstError ??= line;
        _log.Enqueue(line);
        if (_log.Count > LinesKept)
            _log.TryDequeue(out _);
    }
}
