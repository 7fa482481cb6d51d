using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs the plugin with a shell script in place of kubectl. The script runs in a folder of its own, where it
/// finds the files that a test has written, and the plugin's output so far in the file named output.</summary>
internal sealed class ScriptedKubectl : IDisposable
{
    private readonly TempDirectory _folder = new();

    public ScriptedKubectl(string script)
    {
        Write("kubectl", $"#!/bin/sh\ncd \"$(dirname \"$0\")\"\n{script}\n");
        File.SetUnixFileMode(_folder["kubectl"], UnixFileMode.UserRead | UnixFileMode.UserExecute);
    }

    /// <summary>Returns the start of a command by which a script hands over to the real kubectl. The script's own
    /// folder is the first in the PATH, so the command leaves that folder out.</summary>
    public static string Real(string kubeconfig) => $"PATH=${{PATH#*:}} exec kubectl --kubeconfig={kubeconfig}";

    public void Write(string name, string text) => File.WriteAllText(_folder[name], text);

    public bool Has(string name) => File.Exists(_folder[name]);

    public string Read(string name) => File.ReadAllText(_folder[name]);

    public JsonNode ReadJson(string name) => JsonNode.Parse(Read(name))!;

    /// <param name="command">The plugin's arguments, separated by spaces.</param>
    public async Task<(int Code, string Output, string Error)> RunPluginAsync(string command)
    {
        string plugin = Path.Combine(AppContext.BaseDirectory, "kubectl-kv");

        // A shell makes its background jobs ignore SIGINT, and the tests may run as such a job.
        const string Launch = "exec env --default-signal=INT,HUP \"$@\" > \"$0\" < /dev/null";
        var start = new ProcessStartInfo("sh", ["-c", Launch, _folder["output"], plugin, .. command.Split(' ')]);
        start.Environment["PATH"] = $"{_folder.Path}:{start.Environment["PATH"]}";
        start.Environment.Remove("COLUMNS");
        (int code, _, string error) = await Tool.TryAsync(start, TimeSpan.FromMinutes(2));
        return (code, Read("output"), error);
    }

    public void Dispose() => _folder.Dispose();
}
