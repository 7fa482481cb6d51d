using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Opens the status page through <c>kubectl kv dashboard</c>, while the chart's two operator pods take turns
/// as the leader.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("DashboardTests runs the command against a mock, and ReadmeTests opens the page through it.")]
public sealed class PluginDashboardTests : IAsyncLifetime
{
    private const string Space = "watched";

    /// <summary>The function <c>is_followed</c> succeeds if a pod other than the given ones leads, the plugin says that
    /// it forwards to that pod, and the page at the first address is that of a leader.</summary>
    private const string Functions = $$"""
        trap 'jobs -p | xargs -r kill; cat $HOME/said >&2' EXIT
        touch $HOME/said
        ops() { kubectl --namespace kv-operator "$@"; }
        leader() { ops get lease kv-operator -o 'jsonpath={.spec.holderIdentity}' | cut -d_ -f1; }
        fetch() { curl --silent --fail --noproxy '*' --max-time 10 "$@"; }
        eventually() {
          local end=$((SECONDS + 120))
          until "$@"; do [ $SECONDS -lt $end ] || return 1; sleep 1; done
        }
        is_followed() {
          local pod=$(leader)
          [[ -n $pod && " $* " != *" $pod "* ]] &&
            [[ $(tail -n 1 $HOME/said) == "Forwarding to kv-operator/$pod." ]] &&
            [[ $(fetch $address) == *"This operator is the leader"*'data-part="{{Space}}/demo"'* ]]
        }
        """;

    private const string Cluster = """
        apiVersion: kvoperator.io/v1
        kind: KvCluster
        metadata: { name: demo }
        spec: { replicas: 1 }
        """;

    private readonly TempDirectory _folder = new();

    [RealFact]
    public async Task The_page_keeps_its_address_through_a_change_of_leader_and_a_restart_of_both_operators()
    {
        await File.WriteAllTextAsync(_folder["cluster.yaml"], Cluster);
        string output = await RunAsync(
            "helm install kv-operator charts/kv-operator --namespace kv-operator --create-namespace --wait " +
            "--set image.registry=localhost --set members.registry=localhost --set replicaCount=2",
            $"kubectl create namespace {Space}; kubectl apply --namespace {Space} -f $HOME/cluster.yaml",
            $"kubectl wait --namespace {Space} --for=condition=Ready kvc/demo --timeout=4m",
            "timeout 60 kubectl kv dashboard --as stranger 2>&1 || echo \"the stranger got $?\"",

            // A shell makes its background jobs ignore SIGINT, which is what Ctrl-C sends.
            "env --default-signal=INT kubectl kv dashboard &>> $HOME/said & plugin=$!",
            "eventually grep -q '^Forwarding to' $HOME/said",
            "address=$(sed -n 's/^The status page is at //p' $HOME/said)",
            "eventually is_followed",
            "first=$(leader); ops delete pod $first --timeout=2m",
            "eventually is_followed $first",
            "pods=$(ops get pods -l kvoperator.io/operator -o 'jsonpath={.items[*].metadata.name}')",
            "ops rollout restart deployment/kv-operator; ops rollout status deployment/kv-operator --timeout=3m",
            "eventually is_followed $pods",
            "fetch --no-buffer ${address}events > $HOME/events || [ $? = 28 ]", // curl's code for its time limit
            "kill -INT $plugin; wait $plugin",
            "fetch $address || echo \"afterwards curl got $?\"");

        string said = await File.ReadAllTextAsync(_folder["said"]);
        string events = await File.ReadAllTextAsync(_folder["events"]);
        Assert.Matches("(?s)forbidden.*name the operator's with --namespace.*the stranger got 1\n", output);
        Assert.Matches(@"(?m)^The status page is at http://127\.0\.0\.1:\d+/$", said);
        Assert.DoesNotContain("Interrupted", said, Ordinal);
        Assert.Contains("event: parts", events, Ordinal);
        Assert.Contains("afterwards curl got 7\n", output, Ordinal); // The connection is refused.
    }

    public async ValueTask InitializeAsync()
    {
        if (RealCluster.IsPresent)
            await RunAsync(ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("kv-operator");
        if (RealCluster.IsPresent)
        {
            await RunAsync(
                $"kubectl delete namespace {Space} --ignore-not-found --timeout=3m",
                ReadmeTests.RemoveOperator,
                ReadmeTests.RemoveDefinitions);
        }

        _folder.Dispose();
    }

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        Functions,
        new Dictionary<string, string>(new KubectlPlugin(RealCluster.Kubeconfig, Space).Variables)
        {
            ["HOME"] = _folder.Path,
        },
        TimeSpan.FromMinutes(15));
}
