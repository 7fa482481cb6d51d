using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Planning;
using Kv.Operator.Tests.Docs;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>The previous release's charts and programs create a cluster with the production values. Helm then
/// follows docs/operate/upgrade.md there and back, under writers. Each release restores the other's backups.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("StoredByReleaseTests continues the cluster of each release, and ReleaseTests simulates upgrades.")]
public sealed class ProductionUpgradeTests(ITestOutputHelper output) : IAsyncLifetime
{
    /// <summary>The nodes share one machine, so the members request less. Hashes need the user root.</summary>
    private const string Create = """
        age-keygen -o $HOME/identity
        here create secret generic demo-backup-identity --from-file=$HOME/identity
        here $CREATE_SECRET
        helm install demo $HOME/charts/kv-cluster -n $SPACE --values $HOME/charts/kv-cluster/values-production.yaml \
            --set spec.snapshots.destination.s3.bucket=$BUCKET,spec.snapshots.destination.s3.endpoint=$S3_ENDPOINT \
            --set "spec.snapshots.destination.encryption.recipients={$(age-keygen -y $HOME/identity)}" \
            --set spec.resources.requests.cpu=50m,spec.resources.requests.memory=256Mi \
            --set 'spec.tls.client.users={root}'
        helm get values demo -n $SPACE --output json > $HOME/values.json
        """;

    private const string Functions = """
        here() { kubectl --namespace $SPACE "$@"; }
        ctl() { kubectl kv ctl $1 --namespace $SPACE "${@:2}" --write-out json; }
        keys() { ctl $1 get --prefix load- "${@:2}" | jq --exit-status .kvs; }
        operator() {
          helm upgrade --install kv-operator $1/kv-operator --namespace kv-operator --create-namespace --wait \
            --set image.registry=localhost --set members.registry=localhost
        }
        restore() {
          jq "{ apiVersion: \"kvoperator.io/v1\", kind: \"KvCluster\", metadata: { name: \"$1\" }, spec: {
            replicas: 1, storage: { size: \"1Gi\" }, auth: .spec.auth,
            bootstrap: { fromSnapshot: { identitySecret: \"demo-backup-identity\", $2 } } } }" $HOME/values.json |
            here create -f -
        }
        """;

    private readonly ScenarioFixture _site = new() { HasOperator = false };
    private readonly TempDirectory _home = new();
    private MinioBucket? _store;
    private ScenarioCluster? _cluster;

    private ScenarioCluster Cluster => _cluster ??= new ScenarioCluster(_site, "demo");

    [RealFact]
    public async Task An_upgrade_and_its_rollback_lose_no_write_and_no_backup()
    {
        _store = await MinioBucket.StartAsync();
        string previous = (await RealCluster.RunAsync("previous", _home.Path)).Trim();
        await RunAsync("operator $HOME/charts", Create);
        await UntilSoundAsync(previous);
        Cluster.Trust = await EtcdTrust.ReadAsync(_site, "demo-user-root-tls");
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(Cluster, seed: 1, clientRate: 4);

        await ReplaceOperatorAsync("charts");
        await ChangeVersionAsync("charts", Releases.Current, load);
        await MustRestoreAsync("upgraded", $"demo-before-{Releases.Current}");

        await ChangeVersionAsync("$HOME/charts", previous, load);
        await RunAsync("cp charts/kv-operator/files/crds/* $HOME/charts/kv-operator/files/crds");
        await ReplaceOperatorAsync("$HOME/charts");
        await load.MoreAsync(20, ScenarioCluster.WaitTimeout);
        output.WriteLine(await load.MustHoldAsync());
        await MustRestoreAsync("returned", $"demo-before-{previous}");
        await UntilSoundAsync(previous);
    }

    public async ValueTask InitializeAsync()
    {
        await _site.InitializeAsync();
        await RunAsync(ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);
    }

    public async ValueTask DisposeAsync()
    {
        await _site.ReportIfFailedAsync();
        if (_cluster is not null)
        {
            await _cluster.ChangeAsync("""{"deletionProtection":false}""");
            await _cluster.DisposeAsync();
        }

        await RunAsync(
            "kubectl delete namespace $SPACE --timeout=3m", ReadmeTests.RemoveOperator, ReadmeTests.RemoveDefinitions);
        await _site.DisposeAsync();
        if (_store is not null)
            await _store.DisposeAsync();
        _home.Dispose();
    }

    private Task<V1KvCluster> UntilSoundAsync(string release) => Cluster.UntilAsync(
        $"run {release} with backups",
        now => ScenarioCluster.IsReady(now) && now.Status.Upgrade is null &&
            now.Status.Members!.All(member => member.Release == release) &&
            ScenarioCluster.IsTrue(now, "BackupReady") && ScenarioCluster.IsTrue(now, "ArchiveReady"),
        TimeSpan.FromMinutes(5));

    private async Task ReplaceOperatorAsync(string charts)
    {
        string[] members = [.. Cluster.Pods.Select(pod => pod.Uid())];

        await RunAsync(
            "old=$(kubectl get pods --namespace kv-operator --output name)",
            $"operator {charts}",
            "kubectl wait --namespace kv-operator --for=delete $old --timeout=2m");
        await Cluster.UntilReconciledAgainAsync();

        Assert.Equivalent(members, Cluster.Pods.Select(pod => pod.Uid()), strict: true);
    }

    private async Task ChangeVersionAsync(string charts, string release, ScenarioLoad load)
    {
        await RunAsync(
            $"helm upgrade demo {charts}/kv-cluster -n $SPACE --values $HOME/values.json --set spec.version={release}");
        await UntilSoundAsync(release);
        await load.MoreAsync(20, ScenarioCluster.WaitTimeout);
        await load.MustAgreeNowAsync();
    }

    /// <summary>Compares two new clusters with the original. They run the release of the operator.</summary>
    private async Task MustRestoreAsync(string name, string snapshot)
    {
        long last = long.Parse(await RunAsync("ctl demo get any | jq .header.revision"), provider: null);
        long? saved = (await _site.UntilOverAsync(snapshot)).Status.Revision;
        V1KvCluster archived =
            await Cluster.UntilAsync("archive its last write", now => now.Status.Archive!.UntilRevision >= last);
        Assert.Equal(1, archived.Status.Archive!.Timeline);

        await RunAsync($$"""
            restore {{name}}-file 'name: "{{snapshot}}"'
            restore {{name}}-log \
                'archive: { cluster: "demo", revision: {{last}}, destination: .spec.snapshots.destination }'
            here wait --for=condition=Ready kvc/{{name}}-{file,log} --timeout=3m
            """);

        Assert.Equal(await RunAsync($"keys demo --rev {saved}"), await RunAsync($"keys {name}-file"));
        Assert.Equal(await RunAsync($"keys demo --rev {last}"), await RunAsync($"keys {name}-log"));
        await RunAsync($"here delete kvc {name}-file {name}-log");
    }

    private Task<string> RunAsync(params string[] commands) => DocShell.RunAsync(
        commands.Select(command => (command, command)),
        Functions,
        new Dictionary<string, string>(new KubectlPlugin(_site.KubeconfigPath, _site.Space).Variables)
        {
            ["HOME"] = _home.Path,
            ["SPACE"] = _site.Space,
            ["BUCKET"] = MinioBucket.Name,
            ["S3_ENDPOINT"] = _store?.Endpoint ?? "",
            ["CREATE_SECRET"] = MinioBucket.CreateSecret,
        },
        TimeSpan.FromMinutes(6));
}
