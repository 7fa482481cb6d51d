using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Signals the plugin's whole process group, as a terminal and GNU timeout do. The signal also ends the
/// kubectl that forwards the member's port.</summary>
[OutsideGate("InterruptionTests and DashboardTests interrupt the plugin in front of a mock.")]
public sealed class PluginInterruptionTests : RealNodeTest
{
    private const string Functions = """
        trap 'jobs -p | xargs -r kill' EXIT
        interrupt_lock() {
          setsid env --default-signal=INT kubectl kv ctl demo -n $SPACE lock /lock --ttl 3600 > $HOME/$1 &
          local plugin=$! end=$((SECONDS + 120))
          until [ -s $HOME/$1 ]; do [ $SECONDS -lt $end ] || return 1; sleep 0.2; done
          kill -$1 -- -$plugin
          wait $plugin
          echo "keys after $1: $(kubectl kv ctl demo -n $SPACE get --prefix /lock -w json | jq '.count // 0')"
        }
        """;

    [RealFact]
    public async Task An_interrupted_command_releases_its_lock()
    {
        await using ScenarioCluster cluster =
            await ScenarioCluster.CreateNamedAsync(Site, "demo", spec => spec.Replicas = 1);
        await cluster.UntilReadyAsync(TimeSpan.FromMinutes(3));
        using var folder = new TempDirectory();
        var plugin = new KubectlPlugin(RealCluster.Kubeconfig, Site.Space);

        string output = await DocShell.RunAsync(
            [("Ctrl-C", "interrupt_lock INT"), ("timeout", "interrupt_lock TERM")],
            Functions,
            new Dictionary<string, string>(plugin.Variables) { ["HOME"] = folder.Path, ["SPACE"] = Site.Space },
            TimeSpan.FromMinutes(6));

        Assert.Contains("keys after INT: 0\n", output, Ordinal);
        Assert.Contains("keys after TERM: 0\n", output, Ordinal);
    }
}
