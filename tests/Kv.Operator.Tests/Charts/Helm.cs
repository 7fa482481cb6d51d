using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Sandbox.Json;
using Kv.Testing;

namespace Kv.Operator.Tests.Charts;

/// <summary>Runs the real helm, isolated from the machine's settings.</summary>
internal sealed class Helm : IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(120);

    private readonly TempDirectory _home = new();
    private readonly string? _kubeconfig;
    private readonly string _program;

    /// <param name="kubeconfig">The kubeconfig path; null if no cluster is needed.</param>
    /// <param name="program"><c>helm</c> for Helm 4, or <c>helm3</c>.</param>
    public Helm(string? kubeconfig = null, string program = "helm")
    {
        _kubeconfig = kubeconfig;
        _program = program;
    }

    /// <summary>Runs helm and asserts that it succeeds.</summary>
    public Task<string> RunAsync(params string[] arguments) => Tool.RunAsync(Start(arguments), WaitTimeout);

    /// <summary>Runs helm, asserts that it fails, and returns its output.</summary>
    public async Task<string> FailAsync(params string[] arguments)
    {
        (int code, string output, string error) = await Tool.TryAsync(Start(arguments), WaitTimeout);
        Assert.True(code != 0, $"{_program} {string.Join(' ', arguments)} was to fail:\n{output}{error}");
        return output + error;
    }

    /// <summary>Renders a chart and returns its objects.</summary>
    public async Task<IReadOnlyList<JsonObject>> RenderAsync(string chart, params string[] flags) =>
        YamlReader.Read(await RunAsync(["template", "rel", chart, "--namespace", "site", .. flags]));

    public void Dispose() => _home.Dispose();

    private ProcessStartInfo Start(string[] arguments)
    {
        string[] where = _kubeconfig is null ? [] : ["--kubeconfig", _kubeconfig];
        var start = new ProcessStartInfo(_program, [.. arguments, .. where]);
        foreach (string name in new[] { "HELM_CACHE_HOME", "HELM_CONFIG_HOME", "HELM_DATA_HOME" })
            start.Environment[name] = _home[name];
        start.Environment["KUBECONFIG"] = _kubeconfig ?? _home["none"];
        return start;
    }
}
