using System.Diagnostics;
using System.Net;
using Kv.Testing;

namespace Kv.Operator.Tests.Scenarios;

/// <summary>Runs the real operator as a process that can be killed and restarted. Leader election is off, so a restart
/// does not wait for a Lease; only one instance runs at a time.</summary>
internal sealed class OperatorRun(string kubeconfig, string space, params string[] flags) : IDisposable
{
    private const int LinesMax = 400;

    private readonly Queue<string> _lines = new();
    private Process? _process;

    /// <summary>The operator of this build, or the one that <c>KV_OPERATOR</c> names.</summary>
    public static string Program =>
        Environment.GetEnvironmentVariable("KV_OPERATOR") ?? Path.Combine(AppContext.BaseDirectory, "kv-operator");

    /// <summary>The last lines of output.</summary>
    public string Output
    {
        get
        {
            lock (_lines)
                return string.Join('\n', _lines);
        }
    }

    /// <summary>Starts the operator if it is not running.</summary>
    /// <param name="program">Another build of the operator.</param>
    public void Start(string? program = null)
    {
        if (_process is not null)
            return;
        IPAddress address = IPAddress.Loopback;
        var start = new ProcessStartInfo(
            program ?? Program,
            [
                "--kubeconfig", kubeconfig, "--namespaces", space, "--leader-elect", "false", "--log-format", "text",
                "--health-address", $"{address}:{TestPorts.Next(address)}",
                "--metrics-address", $"{address}:{TestPorts.Next(address)}",
                // sandbox pods share one network
                "--member-address", ScenarioFixture.IsForeign ? "0.0.0.0" : "$(POD_IP)",
                .. flags,
            ])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,

            // As shipped, the operator compiles hot code again, and collects garbage often to stay small. Neither
            // pays off in a run of a minute. The size is hexadecimal.
            Environment =
            {
                ["DOTNET_TC_CallCounting"] = "0",
                ["DOTNET_GCGen0MaxBudget"] = "2000000",
            },
        };
        _process = Process.Start(start) ?? throw new InvalidOperationException($"{Program} could not be started.");
        _process.OutputDataReceived += (_, line) => Take(line.Data);
        _process.ErrorDataReceived += (_, line) => Take(line.Data);
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
    }

    /// <summary>Kills the operator without a graceful shutdown.</summary>
    public async Task KillAsync()
    {
        if (_process is null)
            return;
        _process.Kill();
        await _process.WaitForExitAsync();
        _process.Dispose();
        _process = null;
        Take("(killed)");
    }

    public void Dispose()
    {
        if (_process is null)
            return;
        _process.Kill();
        _process.WaitForExit();
        _process.Dispose();
    }

    private void Take(string? line)
    {
        if (line is null)
            return;
        lock (_lines)
        {
            _lines.Enqueue(line);
            if (_lines.Count > LinesMax)
                _lines.Dequeue();
        }
    }
}
