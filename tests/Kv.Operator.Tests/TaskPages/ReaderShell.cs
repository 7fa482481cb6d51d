using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.TaskPages;

/// <summary>The terminal of a person who follows a page. It has the plugin, a folder with the charts, and a context
/// for each site, whose default namespace is the site's.</summary>
internal sealed class ReaderShell : IDisposable
{
    /// <summary>The sandbox forwards no ports, but its pods can be reached directly.</summary>
    private const string SandboxKubectl = """
        #!/bin/bash
        real() { PATH=${PATH#*:} kubectl "$@"; }
        [[ " $* " == *" port-forward "* ]] || exec "$(PATH=${PATH#*:} command -v kubectl)" "$@"
        address=$(real "${@:1:$#-3}" get "${@: -2:1}" --output 'jsonpath={.status.podIP}') || exit
        echo "Forwarding from $address${@: -1} -> the pod"
        exec sleep 600
        """;

    private readonly TempDirectory _home = new();
    private readonly Dictionary<string, string> _variables;

    private ReaderShell(string space)
    {
        Space = space;
        _variables = new(new KubectlPlugin(_home["kubeconfig"], space).Variables) { ["HOME"] = _home.Path };
        Directory.CreateSymbolicLink(_home["charts"], ChartFiles.Folder);
    }

    public string Space { get; }

    public string Home => _home.Path;

    /// <summary>What the person types when the plugin asks for the cluster's name.</summary>
    public string Answer { get; set; } = "demo";

    /// <param name="sites">The first is the current context.</param>
    public static async Task<ReaderShell> OpenAsync(params (string Context, ScenarioFixture Site)[] sites)
    {
        var shell = new ReaderShell(sites[0].Site.Space);
        foreach ((string context, ScenarioFixture site) in sites)
        {
            await shell.RunAsync($$"""
                kubectl --kubeconfig '{{site.KubeconfigPath}}' config view --flatten --minify --output json |
                  jq '(.clusters[0].name, .users[0].name, ."current-context",
                    (.contexts[0] | .name, .context.cluster, .context.user)) = "{{context}}"
                    | .contexts[0].context.namespace = "{{site.Space}}"' > {{context}}.json
                """);
        }

        string files = string.Join(':', sites.Select(each => $"{each.Context}.json"));
        await shell.RunAsync($"KUBECONFIG={files} kubectl config view --flatten > kubeconfig; chmod 600 kubeconfig");
        if (!ScenarioFixture.IsForeign)
            await shell.ImitateForwardingAsync();
        return shell;
    }

    /// <summary>Asserts the exit code, and returns what the terminal shows.</summary>
    public async Task<string> RunAsync(string script, int code = 0)
    {
        (int actual, string shown) = await TryAsync(script);
        Assert.True(actual == code, $"{script}\nended with {actual}:\n{shown}");
        return shown;
    }

    public async Task<(int Code, string Shown)> TryAsync(string script)
    {
        var start = new ProcessStartInfo("bash", ["-euo", "pipefail", "-c", $"exec 2>&1 <<< {Answer}\n{script}"])
        {
            WorkingDirectory = Home,
        };
        foreach ((string name, string value) in _variables)
            start.Environment[name] = value;
        start.Environment.Remove("COLUMNS");
        (int code, string output, _) = await Tool.TryAsync(start, TimeSpan.FromMinutes(6));

        // A terminal echoes the answer.
        string shown = output.Replace($"({Answer}): \n", $"({Answer}): {Answer}\n", StringComparison.Ordinal);
        TestContext.Current.TestOutputHelper?.WriteLine($"$ {script}\n{shown}");
        return (code, shown);
    }

    public void Dispose() => _home.Dispose();

    private async Task ImitateForwardingAsync()
    {
        Directory.CreateDirectory(_home["bin"]);
        await File.WriteAllTextAsync(_home["bin/kubectl"], SandboxKubectl);
        await RunAsync("chmod +x bin/kubectl");
        _variables["PATH"] = $"{_home["bin"]}:{_variables["PATH"]}";
    }
}
