using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Plugin.Kube;
using Kv.Testing;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Tests how the plugin runs the real kubectl.</summary>
public sealed class KubectlCallTests
{
    [Fact]
    public async Task A_failure_names_its_cause_even_if_kubectl_has_not_read_its_input()
    {
        var kubectl = new Kubectl(["--no-such-flag=1"], Namespace: null, TestContext.Current.CancellationToken);
        var largerThanAPipe = new JsonObject { ["data"] = new string('x', 2 << 20) };

        var failure = await Assert.ThrowsAsync<PluginException>(() => kubectl.CreateAsync(largerThanAPipe));

        Assert.Contains("--no-such-flag", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_kubectl_in_the_working_directory_is_never_run()
    {
        using var folder = new TempDirectory();
        await File.WriteAllTextAsync(folder["kubectl"], "#!/bin/sh\n: > ran\n");
        File.SetUnixFileMode(folder["kubectl"], UnixFileMode.UserRead | UnixFileMode.UserExecute);
        var start = new ProcessStartInfo(Path.Combine(AppContext.BaseDirectory, "kubectl-kv"), ["status", "demo"])
        {
            WorkingDirectory = folder.Path,
            Environment = { ["PATH"] = folder["empty"] },
        };

        (int code, _, string error) = await Programs.Tool.TryAsync(start, TimeSpan.FromMinutes(2));

        Assert.Equal((1, "Error: cannot start kubectl, because it is not in your PATH\n"), (code, error));
        Assert.False(File.Exists(folder["ran"]));
    }
}
