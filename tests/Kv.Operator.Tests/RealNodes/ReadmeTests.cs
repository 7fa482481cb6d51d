using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Runs the documentation's own commands with the operator in a pod. That operator watches all namespaces and
/// the uninstall deletes the CRDs, so no other test may run at the same time.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
public sealed class ReadmeTests : IAsyncLifetime
{
    /// <summary>Helm 4's default way to wait sometimes misses a deletion (helm/helm#31766).</summary>
    internal const string RemoveOperator =
        "helm uninstall kv-operator --namespace kv-operator --ignore-not-found --wait=legacy --cascade foreground";

    /// <summary>Also removes what <see cref="Scenarios.ScenarioFixture"/> applies: Helm refuses to take it
    /// over.</summary>
    internal const string RemoveDefinitions = """
        kubectl delete --ignore-not-found -n kv-operator {clusterrole,clusterrolebinding,sa}/kv-operator
        kubectl delete --ignore-not-found -f crds
        """;

    private const string Prelude = """
        trap 'jobs -p | xargs -r kill' EXIT
        export TMPDIR=$HOME
        fetch() { curl --silent --show-error --fail --retry 60 --retry-delay 1 --retry-connrefused "$@"; }
        """;

    private readonly TempDirectory _folder = new();

    private Outsider Outsider => new(new Kubectl(RealCluster.Kubeconfig, _folder["cache"]));

    [RealFact]
    public async Task The_documented_commands_install_use_and_uninstall_a_cluster()
    {
        await RunAsync(
            Documented("helm install kv-operator "),
            Documented("helm install store "),
            Documented("kubectl wait --for=condition=Ready kvc/store "),
            "kubectl wait --for=condition=Ready pod/store-{0,1,2} --timeout=2m");

        Assert.Contains("hello\nworld\n", await ForwardAsync(
            "service/store 2379",
            Documented("source docs/examples/use-secret.sh store-user"),
            "fetch --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://localhost:2379/health",
            "etcdctl --endpoints=https://127.0.0.1:2379 endpoint health",
            Documented("etcdctl --endpoints=https://localhost:2379 put"),
            Documented("etcdctl --endpoints=https://localhost:2379 get")), Ordinal);
        await MustRequireCertificateAsync();
        await MustConfineOperatorAsync();
        await ForwardAsync(
            "service/store 2379",
            Documented("source docs/examples/use-secret.sh store-user"),
            "fetch --cacert $ETCDCTL_CACERT --cert $ETCDCTL_CERT --key $ETCDCTL_KEY https://localhost:2379/health",
            $"etcdctl --endpoints=https://localhost:2379 put {Outsider.Key} {Outsider.Value}");
        Assert.Matches(@"answered 403 http://\S+:8080/\n", await Outsider.MustLearnNothingAsync("default"));
        Assert.Contains(
            "etcd_server_has_leader 1", await ForwardAsync("pod/", "fetch localhost:2381/metrics"), Ordinal);
        string pages = await RunAsync(
            $"PATH={AppContext.BaseDirectory}:$PATH {Documented("kubectl kv dashboard")} --port 8080 >&2 &",
            "fetch 127.0.0.1:8080/ 127.0.0.1:8080/metrics");
        Assert.Contains("kvcluster=\"store\"", pages, Ordinal);
        Assert.Contains("Recent events of default/store", pages, Ordinal);
        Assert.Contains("\"level\":\"info\"", await RunAsync("kubectl logs store-0"), Ordinal);
        Assert.Contains(
            "store", await RunAsync("kubectl logs --tail=-1 -l kvoperator.io/operator -n kv-operator"), Ordinal);
        await RunAsync("kubectl exec store-0 -- /app/kv-node probe http://store-1.store-peers:2381/health");
        string table = await RunAsync(Documented("kubectl exec store-0 -- etcdctl endpoint status --cluster"));
        Assert.Equal(3, table.Split('\n').Count(row => row.Contains("https://store-", Ordinal)));

        // The operator's pod must reach a new member through a policy that lists no clients.
        await RunAsync(
            "helm upgrade store charts/kv-cluster --reuse-values --set-json 'spec.networkPolicy.clientsFrom=[]'",
            "kubectl scale kvc/store --replicas=4",
            "kubectl wait '--for=jsonpath={.status.readyReplicas}=4' kvc/store --timeout=3m");

        await RunAsync(
            Documented("kubectl delete kvc --all"),
            Documented("helm uninstall kv-operator"),
            Documented("kubectl delete crd"),
            "kubectl wait --for=delete pod/store-{0,1,2,3} --timeout=2m");
        Assert.Empty(await RunAsync("kubectl get crds,deployments --all-namespaces -o name"));
        Assert.Equal(
            "data-store-0 data-store-1 data-store-2 data-store-3",
            await RunAsync("kubectl get pvc -o 'jsonpath={.items[*].metadata.name}'"));
    }

    [RealFact]
    public async Task A_cluster_with_only_a_name_tells_another_namespace_nothing()
    {
        const string Manifests = """
            apiVersion: kvoperator.io/v1
            kind: KvCluster
            metadata: { name: bare }
            ---
            apiVersion: v1
            kind: PersistentVolumeClaim
            metadata: { name: backups }
            spec: { accessModes: [ReadWriteOnce], resources: { requests: { storage: 1Gi } } }
            ---
            apiVersion: kvoperator.io/v1
            kind: KvCluster
            metadata: { name: archived }
            spec:
              replicas: 1
              prefixQuotas: [{ prefix: /canary-key/, size: 1Mi }]
              archive: { destination: { persistentVolumeClaim: { claimName: backups } }, verifyEvery: never }
            """;
        await File.WriteAllTextAsync(_folder["clusters.yaml"], Manifests);
        await RunAsync(
            Documented("helm install kv-operator "),
            "kubectl apply -f $HOME/clusters.yaml",
            "kubectl wait --for=condition=Ready kvc/bare kvc/archived --timeout=4m",
            "kubectl wait --for=condition=ArchiveReady kvc/archived --timeout=2m",
            "kubectl get secret bare-user-tls archived-user-tls",
            $"kubectl exec bare-0 -- etcdctl put {Outsider.Key} {Outsider.Value}",
            $"kubectl exec archived-0 -- etcdctl put {Outsider.Key} {Outsider.Value}");

        string answers = await Outsider.MustLearnNothingAsync("default");

        Assert.DoesNotMatch(@"answered 200 \S+:2379/", answers);
        Assert.All(
            ["kv_node_prefix_keys{", "kv_node_quota_bytes{", "kv_archive_failing", "kvcluster=\"bare\""],
            (string figure) => Assert.Contains(figure, answers, Ordinal));
    }

    public async ValueTask InitializeAsync() => await RemoveInstallationAsync();

    public async ValueTask DisposeAsync()
    {
        if (TestContext.Current.TestState?.Result == TestResult.Failed)
        {
            await RealCluster.ReportAsync("kv-operator");
            await RealCluster.ReportAsync("default");
        }

        await RemoveInstallationAsync();
        _folder.Dispose();
    }

    private async Task MustRequireCertificateAsync()
    {
        string output = await RunAsync(
            Documented("source docs/examples/use-secret.sh store-user"),
            "address=$(kubectl get pod store-0 -o 'jsonpath={.status.podIP}')",
            "curl -s --cacert $ETCDCTL_CACERT --resolve store:2379:$address https://store:2379/health || echo REJECTED",
            "kubectl get kvc store -o 'jsonpath={.status.conditions[?(@.type==\"Open\")].reason}'",
            "kubectl logs store-0");

        Assert.StartsWith("REJECTED\nCredentialsRequired", output, Ordinal);
        Assert.Contains("provide a certificate", output, Ordinal);
    }

    private async Task MustConfineOperatorAsync()
    {
        const string AsOperator = "kubectl --as system:serviceaccount:kv-operator:kv-operator";
        string output = await RunAsync(
            $"{AsOperator} get secret store-ca",
            $"! {AsOperator} -n kube-system get secret any 2>&1",
            $"! {AsOperator} -n kube-system run any --image=any --dry-run=server 2>&1");

        Assert.Contains("cannot get resource \"secrets\"", output, Ordinal);
        Assert.Contains("cannot create resource \"pods\"", output, Ordinal);
    }

    private async Task RemoveInstallationAsync()
    {
        await RunAsync(RemoveOperator);
        await RealCluster.RemoveFinalizersAsync(new Kubectl(RealCluster.Kubeconfig, _folder["cache"]), "default");
        await RunAsync(
            RemoveDefinitions,
            "kubectl delete pods,pvc,secrets,pdb,networkpolicies --all",
            "kubectl delete services --field-selector 'metadata.name!=kubernetes'");
    }

    internal static string Documented(string start)
    {
        DocCommand? found = DocCommand.All.Where(command => command.Document != DisasterTests.Page)
            .OrderBy(command => !command.Document.StartsWith("docs/start/", Ordinal))
            .FirstOrDefault(command => command.Text.StartsWith(start, Ordinal));
        Assert.True(found is not null, $"No document has a command that starts with '{start}'.");
        return found.Text.Replace("REGISTRY", "localhost", Ordinal).Replace("pod/demo-", "pod/store-", Ordinal);
    }

    private Task<string> ForwardAsync(string target, params string[] commands) =>
        RunAsync([$"{Documented($"kubectl port-forward {target}")} >&2 &", .. commands]);

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        Prelude,
        new Dictionary<string, string> { ["HOME"] = _folder.Path, ["KUBECONFIG"] = RealCluster.Kubeconfig },
        TimeSpan.FromMinutes(6));
}
