using System.Collections.Concurrent;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Kv.Operator.Tests.TaskPages;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.EarlierReleases;

/// <summary>The previous release's charts and programs create a cluster with the production values, and its standby
/// west. The test then follows docs/operate/upgrade.md there and back, under writers. Each release restores the other's
/// backups.</summary>
[Collection(ClusterWideCollection.Name)]
[Kubernetes(KubernetesAttribute.Real)]
[OutsideGate("StoredByReleaseTests and StoredSitesTests continue what each release stored.")]
public sealed class ProductionUpgradeTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const string Page = "docs/operate/upgrade.md";

    /// <summary>The folder of the previous release. This build's is the shell's own.</summary>
    private const string Old = "old";

    /// <summary>The nodes share one machine, so the members request less. Hashes need the user root.</summary>
    private const string Create = $$"""
        helm install kv-operator old/charts/kv-operator --namespace kv-operator --create-namespace --wait \
            --set image.registry=localhost --set members.registry=localhost --set "watchNamespaces={$SPACE}"
        age-keygen -o identity
        kubectl create secret generic demo-backup-identity --from-file=identity
        kubectl {{MinioBucket.CreateSecret}}
        helm install demo old/charts/kv-cluster --values old/charts/kv-cluster/values-production.yaml \
            --set spec.snapshots.destination.s3.bucket={{MinioBucket.Name}} \
            --set spec.snapshots.destination.s3.endpoint=$S3_ENDPOINT \
            --set "spec.snapshots.destination.encryption.recipients={$(age-keygen -y identity)}" \
            --set spec.resources.requests.cpu=50m,spec.resources.requests.memory=256Mi \
            --set 'spec.tls.client.users={root}'
        helm get values demo --output json | tee demo-values.json > old/demo-values.json
        helm package charts/kv-cluster
        helm package old/charts/kv-cluster --destination old
        """;

    /// <summary>As in the previous release's manual: the source's manifest with spec.standby, and its own bucket.
    /// </summary>
    private const string CreateStandby = $$"""
        kubectl create secret generic west-backup-identity --from-file=identity
        kubectl get kvc/demo --output json | jq '{ apiVersion, kind, metadata: { name: "west" }, spec }
            | .spec.standby = { cluster: "demo", destination: { s3: .spec.snapshots.destination.s3 } }
            | .spec.snapshots.destination.s3.bucket = "{{MinioBucket.SecondName}}"' | kubectl create -f -
        """;

    private const string Functions = """
        ctl() { kubectl kv ctl "$@" --write-out json; }
        keys() { ctl $1 get --prefix load- "${@:2}" | jq --exit-status .kvs > $1.keys; }
        restore() {
          jq "{ apiVersion: \"kvoperator.io/v1\", kind: \"KvCluster\", metadata: { name: \"$1\" }, spec: {
            replicas: 1, storage: { size: \"1Gi\" }, auth: .spec.auth,
            bootstrap: { fromSnapshot: { identitySecret: \"demo-backup-identity\", $2 } } } }" demo-values.json |
            kubectl create -f -
        }
        """;

    /// <summary>The reasons of a standby that follows, or whose pod or source's archiver is being replaced.</summary>
    private static readonly string[] SoundReasons =
        ["Replaying", "SourceIdle", "CatchingUp", "Starting", "PodNotRunning"];

    private readonly ScenarioFixture _site = new() { HasOperator = false };
    private readonly ConcurrentDictionary<string, string?> _standbyReasons = [];
    private ReaderShell _shell = null!;
    private MinioBucket? _store;
    private ScenarioCluster? _cluster;
    private ScenarioCluster? _standby;
    private volatile bool _isOver;

    private ScenarioCluster Cluster => _cluster ??= new ScenarioCluster(_site, "demo");

    private ScenarioCluster Standby => _standby ??= new ScenarioCluster(_site, "west");

    [RealFact]
    public async Task An_upgrade_and_its_rollback_lose_no_write_and_no_backup()
    {
        string previous = await CreateSitesAsync();
        string volume = await FindStandbyVolumeAsync();
        Assert.NotEmpty(volume);
        await using ScenarioLoad load = await ScenarioLoad.StartAsync(Cluster, seed: 1, clientRate: 4);
        Task watching = Standby.UntilAsync("the end of the test", NoteReason, TimeSpan.FromHours(1));
        var page = new PageWalk(Page, _shell);
        page.Placeholders["REGISTRY"] = "localhost";
        page.Placeholders["{default}"] = $"{{{_site.Space}}}";
        page.Placeholders["--namespace prod"] = $"--namespace {_site.Space}";
        page.Placeholders["patch kvc demo"] = "patch kvc west";

        await ReplaceOperatorAsync(page);
        await ChangeStandbyVersionAsync(page, Releases.Current);
        await ChangeVersionAsync(page, Releases.Current, load);
        await MustRestoreAndFollowAsync("upgraded", $"demo-before-{Releases.Current}");
        page.MustBeComplete();

        page.Folder = Old;
        await ChangeVersionAsync(page, previous, load);
        await ChangeStandbyVersionAsync(page, previous);
        await RunAsync("cp charts/kv-operator/files/crds/* old/charts/kv-operator/files/crds");
        await ReplaceOperatorAsync(page);
        await load.MoreAsync(20, ScenarioCluster.WaitTimeout);
        output.WriteLine(await load.MustHoldAsync());
        await MustRestoreAndFollowAsync("returned", $"demo-before-{previous}");
        await UntilSoundAsync(previous);

        _isOver = true;
        await watching;
        Assert.DoesNotContain(_standbyReasons, each => !SoundReasons.Contains(each.Key));
        Assert.Equal(volume, await FindStandbyVolumeAsync());
        await Standby.ChangeAsync("""{"replicas":1}""");
        await RunAsync("kubectl kv promote west --drill --yes; keys west; keys demo; cmp demo.keys west.keys");
    }

    public async ValueTask InitializeAsync()
    {
        await _site.InitializeAsync();
        _shell = await ReaderShell.OpenAsync(("here", _site));
        await RemoveOperatorAsync();
    }

    public async ValueTask DisposeAsync()
    {
        _isOver = true;
        await _site.ReportIfFailedAsync();
        foreach (ScenarioCluster each in new[] { _standby, _cluster }.OfType<ScenarioCluster>())
        {
            await each.ChangeAsync("""{"deletionProtection":false}""");
            await each.DisposeAsync();
        }

        await RunAsync("kubectl delete namespace $SPACE --timeout=3m");
        await RemoveOperatorAsync();
        await _site.DisposeAsync();
        if (_store is not null)
            await _store.DisposeAsync();
        _shell.Dispose();
    }

    /// <returns>The previous release's number.</returns>
    private async Task<string> CreateSitesAsync()
    {
        _store = await MinioBucket.StartAsync();
        string folder = Directory.CreateDirectory(Path.Combine(_shell.Home, Old)).FullName;
        string previous = (await RealCluster.RunAsync("previous", folder)).Trim();
        await RunAsync($"S3_ENDPOINT={_store.Endpoint}\n{Create}\n{CreateStandby}");
        await UntilSoundAsync(previous);
        await SwitchoverScenarios.UntilPreparedAsync(Standby);
        Cluster.Trust = await EtcdTrust.ReadAsync(_site, "demo-user-root-tls");
        return previous;
    }

    private Task<string> FindStandbyVolumeAsync() =>
        _shell.RunAsync($"kubectl get pvc --selector {Names.Cluster}=west --output 'jsonpath={{..metadata.uid}}'");

    private bool NoteReason(V1KvCluster standby)
    {
        foreach (var following in standby.Status.Conditions!.Where(each => each.Type == "Following"))
            _standbyReasons[following.Reason!] = following.Message;
        return _isOver;
    }

    private Task<V1KvCluster> UntilSoundAsync(string release) => Cluster.UntilAsync(
        $"run {release} with backups",
        now => ScenarioCluster.IsReady(now) && now.Status.Upgrade is null &&
            now.Status.Members!.All(member => member.Release == release) &&
            ScenarioCluster.IsTrue(now, "BackupReady") && ScenarioCluster.IsTrue(now, "ArchiveReady"),
        TimeSpan.FromMinutes(5));

    private async Task ReplaceOperatorAsync(PageWalk page)
    {
        string[] members = [.. Cluster.Pods.Select(pod => pod.Uid())];
        string old = await RunAsync("kubectl get pods --namespace kv-operator --output name | xargs");

        await page.Open("Upgrade the operator", from: "helm upgrade").RunAsync("kv-operator");
        await RunAsync($"kubectl wait --namespace kv-operator --for=delete --timeout=2m {old}");
        await Cluster.UntilReconciledAgainAsync();

        Assert.Equivalent(members, Cluster.Pods.Select(pod => pod.Uid()), strict: true);
    }

    private async Task ChangeStandbyVersionAsync(PageWalk page, string release)
    {
        page.Placeholders["VERSION"] = release;
        await page.Open("Upgrade a cluster", from: "kubectl patch").RunAsync("patch kvc");
        await _site.UntilAsync($"the standby to run {release}", async () =>
            await _site.Client.GetAsync<V1Pod>("west-standby", _site.Space) is { } pod &&
            pod.Spec.Containers![0].Image!.EndsWith($":{release}", Ordinal) && ScenarioCluster.IsPodReady(pod));
    }

    private async Task ChangeVersionAsync(PageWalk page, string release, ScenarioLoad load)
    {
        page.Placeholders["VERSION"] = release;
        await page.Open("Upgrade a cluster").RepeatAsync("kv status");
        await page.RunAsync("helm upgrade demo");
        await UntilSoundAsync(release);
        string status = await page.Skip().RepeatAsync("kv status");
        Assert.Matches($"(?s)demo: Running.*\nVersion [^\n]*release {release}\n", status);
        await load.MoreAsync(20, ScenarioCluster.WaitTimeout);
        await load.MustAgreeNowAsync();
    }

    /// <summary>Compares two new clusters with the original. They run the release of the operator.</summary>
    private async Task MustRestoreAndFollowAsync(string name, string snapshot)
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
            kubectl wait --for=condition=Ready kvc/{{name}}-{file,log} --timeout=3m
            keys demo --rev {{saved}}; keys {{name}}-file; cmp demo.keys {{name}}-file.keys
            keys demo --rev {{last}}; keys {{name}}-log; cmp demo.keys {{name}}-log.keys
            kubectl delete kvc {{name}}-file {{name}}-log
            """);

        await Standby.UntilAsync("have the last write", now => now.Status.Standby?.Revision >= last &&
            ScenarioCluster.IsTrue(now, "Following") && ScenarioCluster.IsTrue(now, "Promotable"));
    }

    private Task<string> RemoveOperatorAsync() =>
        _shell.RunAsync($"cd {ChartFiles.Root}\n{ReadmeTests.RemoveOperator}\n{ReadmeTests.RemoveDefinitions}");

    private Task<string> RunAsync(string script) => _shell.RunAsync($"SPACE={_site.Space}\n{Functions}\n{script}");
}
