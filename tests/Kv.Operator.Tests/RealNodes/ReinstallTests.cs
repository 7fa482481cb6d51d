using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Deletes the namespace of a cluster with the production values, and installs the same release again, as a
/// GitOps tool would.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("PastTests covers the operator's part, and DataLinkCommandTests that of kv-node.")]
public sealed class ReinstallTests : IAsyncLifetime
{
    /// <summary>The reader asks each member's pod directly, with the present credentials of a KvUser.</summary>
    private const string Functions = """
        here() { kubectl --namespace prod "$@"; }
        install() {
          kubectl create namespace prod
          here $CREATE_SECRET
          here create secret generic demo-backup-identity --from-file=$HOME/identity
          helm install demo charts/kv-cluster --namespace prod --values charts/kv-cluster/values-production.yaml \
            --set spec.resources.requests.memory=256Mi --set spec.deletionProtection=false \
            --set spec.snapshots.destination.s3.bucket=backups --set spec.snapshots.destination.s3.endpoint=$S3 \
            --set "spec.snapshots.destination.encryption.recipients={$(age-keygen -y $HOME/identity)}"
          jq -n '{ apiVersion: "kvoperator.io/v1", kind: "KvUser", metadata: { name: "reader" },
            spec: { cluster: "demo", permissions: [{ prefix: "", access: "Read" }] } }' | here create -f -
        }
        read_once() {
          local key value
          for key in crt key; do
            here get secret reader -o "jsonpath={.data.tls\.$key}" | base64 -d > $HOME/$key || return 0
          done
          for ip in $(here get pods -l kvoperator.io/member -o 'jsonpath={.items[*].status.podIP}'); do
            value=$("$KV_NODE" etcdctl --endpoints https://$ip:2379 --insecure-skip-tls-verify --cert $HOME/crt \
              --key $HOME/key --dial-timeout 2s --command-timeout 2s get /lock --print-value-only) || continue
            echo "${value:-absent}" >> $HOME/heard
          done
        }
        until_heard() {
          local before=$(wc -l < $HOME/heard) end=$((SECONDS + 180))
          while [ $(wc -l < $HOME/heard) = $before ]; do [ $SECONDS -lt $end ]; sleep 1; done
        }
        """;

    private readonly TempDirectory _folder = new();
    private MinioBucket? _bucket;

    [RealFact]
    public async Task A_client_never_hears_that_its_key_is_absent_and_one_command_brings_every_write_back()
    {
        _bucket = await MinioBucket.StartAsync();
        string output = await RunAsync(
            "helm install kv-operator charts/kv-operator --namespace kv-operator --create-namespace --wait " +
            "--set image.registry=localhost --set members.registry=localhost",
            "age-keygen -o $HOME/identity; touch $HOME/heard; install",
            "here wait --for=condition=Ready --for=condition=ArchiveReady kvc/demo --timeout=6m",
            "kubectl kv ctl demo -n prod put /lock holder; kubectl kv ctl demo -n prod put /other last",
            "here wait --for=jsonpath='{.status.archive.untilRevision}'=3 kvc/demo --timeout=3m",
            "(while [ $SECONDS -lt 900 ]; do read_once || true; sleep 0.5; done) &> /dev/null & reader=$!",
            "trap 'kill $reader' EXIT; until_heard",
            "kubectl delete namespace prod --timeout=3m; install",
            """here wait --for=jsonpath='{.status.problems[?(@.reason=="EarlierLife")]}' kvc/demo --timeout=3m""",
            "echo members: $(here get pods,pvc -l kvoperator.io/cluster=demo,kvoperator.io/member -o name).",
            "offer=$(here get kvc demo -o 'jsonpath={.status.message}' | grep -o 'kubectl kv restore.*line [0-9]*')",
            "$offer --yes; until_heard",
            "echo other: $(kubectl kv ctl demo -n prod get /other --print-value-only)");

        Assert.Contains("members: .", output, Ordinal);
        Assert.Contains("other: last", output, Ordinal);
        Assert.Equal(["holder"], (await File.ReadAllLinesAsync(_folder["heard"])).Distinct());
    }

    public async ValueTask InitializeAsync()
    {
        if (RealCluster.IsPresent)
            await RunAsync(ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);
    }

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
            await RealCluster.ReportAsync("prod");
        if (RealCluster.IsPresent)
        {
            await RunAsync(
                "kubectl delete namespace prod --ignore-not-found --timeout=3m",
                ReadmeTests.RemoveOperator,
                ReadmeTests.RemoveDefinitions);
        }

        await (_bucket?.DisposeAsync() ?? ValueTask.CompletedTask);
        _folder.Dispose();
    }

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        Functions,
        new Dictionary<string, string>(new KubectlPlugin(RealCluster.Kubeconfig, "prod").Variables)
        {
            ["HOME"] = _folder.Path,
            ["S3"] = _bucket?.Endpoint ?? "",
            ["CREATE_SECRET"] = MinioBucket.CreateSecret,
        },
        TimeSpan.FromMinutes(15));
}
