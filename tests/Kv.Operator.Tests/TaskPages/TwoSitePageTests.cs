using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Tests.RealNodes;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.Kubelet;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.TaskPages;

/// <summary>Follows the pages of docs/backup/two-sites with the production values. Each site is a sandbox with its own
/// operator, and the sites share only MinIO.</summary>
[OutsideGate("StandbyCommandTests switches over with real members, and SwitchoverStormTests with the operator.")]
public sealed class TwoSitePageTests : IAsyncLifetime
{
    private const int Continue = 18;
    private const int Stop = 19;
    private const string TasksPage = "docs/backup/two-sites.md";
    private const string SourceLostPage = "docs/backup/two-sites/source-lost.md";
    private const string GitPage = "docs/backup/two-sites/git.md";

    private readonly ScenarioFixture _east = new() { Space = "prod" };
    private readonly ScenarioFixture _west = new() { Space = "prod" };
    private MinioBucket _store = null!;
    private ReaderShell _shell = null!;

    [Fact]
    public async Task A_standby_takes_over_hands_back_and_replaces_a_lost_source()
    {
        await using ScenarioCluster east = await CreateSourceAsync(replicas: 3);
        await using var west = new ScenarioCluster(_west, "demo");
        PageWalk tasks = Open(TasksPage, "Create a standby");
        await tasks.RunAsync("kv standby");

        // The production values ask for deletion protection, but these sites lack the chart's admission policy.
        await tasks.RepeatAsync("kv status", code: 2, until: shown =>
            shown.Contains("Warning: DeletionUnprotected", Ordinal) && !shown.Contains("Fault:", Ordinal));

        await SealAsync(east);
        await tasks.Open("Call a switchover off").RunAsync("--call-off");
        await PutAsync("east", "/called-off");
        await tasks.Open("Switch over").RunAsync("kv switchover");
        await PutAsync("west", "/switched");

        await tasks.Open("Make the old source a standby").RunAsync("kv standby");
        await tasks.RunAsync("kv switchover");
        tasks.MustBeComplete();
        Assert.Equal("/called-off /first /switched", await ListKeysAsync("east"));

        await _shell.RunAsync("kubectl kv standby demo --context east --to-context west");
        await LoseSourceAsync(east, west);
    }

    [Fact]
    public async Task A_drill_leaves_the_source_alone_and_a_source_that_sees_no_mark_is_hibernated()
    {
        await using ScenarioCluster east = await CreateSourceAsync(replicas: 1);
        await Open(TasksPage, "Create a standby").RunAsync("kv standby");

        _shell.Answer = "drill";
        PageWalk tasks = Open(TasksPage, "Practice a promotion");
        await tasks.RunAsync("kv standby");
        Assert.Contains("\ndrill is ready.\n", await tasks.RunAsync("kv promote"), Ordinal);
        Assert.Equal("/first", (await tasks.RunAsync("kv ctl")).Trim());
        Assert.DoesNotContain(
            "SourceNotified", await _shell.RunAsync("kubectl --context west get kvc drill -o yaml"), Ordinal);
        _shell.Answer = "demo";

        await SignalArchiverAsync(Stop);
        await PutAsync("east", "/after-drill");
        await Open(SourceLostPage, "Steps").RunAsync("kv promote");
        Assert.Contains(
            "Stop it with kubectl kv hibernate demo", // the reason depends on whether the mark is written yet
            await _shell.RunAsync("kubectl kv standby demo --context west --to-context east", code: 1),
            Ordinal);
        tasks.Open("If the old source does not become a standby");
        foreach (PageWalk page in new[] { Open(SourceLostPage, "If that fails"), tasks })
        {
            await page.RunAsync("kv hibernate");
            page.MustBeComplete();
        }

        await _shell.RunAsync("kubectl kv standby demo --context west --to-context east");
        Assert.Equal("data-demo-0", Assert.Single((await east.GetAsync()).Status.OldVolumes!).Name);
    }

    [Fact]
    public async Task The_printed_manifests_create_a_standby_switch_over_and_lead_back()
    {
        await using ScenarioCluster east = await CreateSourceAsync(replicas: 1);
        await using var west = new ScenarioCluster(_west, "demo");

        PageWalk page = Open(GitPage, "Create a standby");
        string manifests = await page.RunAsync("--print");
        await page.RunAsync("--secrets-only");
        await ApplyAsync("west", manifests, "--dry-run=server");
        page.Placeholders["backups-east"] =
            $"{MinioBucket.Name},spec.standby.destination.s3.endpoint={_store.Endpoint}";
        await page.Open("With Helm").RunAsync("helm install");
        await page.RunAsync("helm get values");
        await _shell.RunAsync("jq --exit-status .spec.standby west-values.json");
        await ApplyAsync("west", manifests.Split("\n---\n").Single(each => each.Contains("kind: KvUser", Ordinal)));
        await SwitchoverScenarios.UntilPreparedAsync(west);

        Task<string> PrintAsync(string awaited) => page.Open("Switch over")
            .RepeatAsync("kv switchover", until: shown => shown.Contains(awaited, Ordinal));
        await ApplyAsync("west", await PrintAsync("Step 1 of 3"));
        string plan = await PrintAsync("Step 2 of 3");
        await ApplyAsync("west", plan);
        Match seal = Regex.Match(plan, "(?s)Step 3 of 3.*kvoperator.io/seal: \"?([^\"\n]+)");
        await east.AnnotateAsync(Names.Seal, seal.Groups[1].Value);
        await PrintAsync("The standby serves");
        await SwitchoverScenarios.UntilStoppedAsync(east);
        await PutAsync("west", "/switched");
        string asStandby = await page.Open("Make the old source a standby").RunAsync("--print");
        await page.RunAsync("--secrets-only");
        await ApplyAsync("east", asStandby);

        page.MustBeComplete();
        await SwitchoverScenarios.UntilPreparedAsync(east);
        Assert.Equal("/first /switched", await ListKeysAsync("west"));
    }

    public async ValueTask InitializeAsync()
    {
        _store = await MinioBucket.StartAsync();
        await _east.InitializeAsync();
        await _west.InitializeAsync();
        _shell = await ReaderShell.OpenAsync(("east", _east), ("west", _west));
    }

    public async ValueTask DisposeAsync()
    {
        await _east.DisposeAsync();
        await _west.DisposeAsync();
        await _store.DisposeAsync();
        _shell.Dispose();
    }

    private PageWalk Open(string page, string section) =>
        new PageWalk(page, _shell) { Space = "prod" }.Open(section);

    /// <summary>The source's archiver is frozen, so the source neither stores its writes nor sees the mark.</summary>
    private async Task LoseSourceAsync(ScenarioCluster east, ScenarioCluster west)
    {
        PageWalk page = Open(SourceLostPage, "Steps");
        await SignalArchiverAsync(Stop);
        await PutAsync("east", "/lost");
        await page.RunAsync("kv promote");
        await west.UntilAsync("mark the source", now => ScenarioCluster.IsTrue(now, "SourceNotified"));
        await SignalArchiverAsync(Continue);
        await SwitchoverScenarios.UntilStoppedAsync(east);

        await page.RunAsync("kv status", code: 2);
        Assert.Matches("root .* create .* /lost ", await page.RunAsync("kv lost-writes"));

        page.MustBeComplete();
        Assert.Equal("/called-off /first /switched", await ListKeysAsync("west"));
    }

    private async Task<ScenarioCluster> CreateSourceAsync(int replicas)
    {
        await _shell.RunAsync($$"""
            age-keygen -o identity
            kubectl create secret generic demo-backup-identity --from-file=identity
            kubectl {{MinioBucket.CreateSecret}}
            kubectl --context west {{MinioBucket.CreateSecret.Replace("s3-access", "s3-west", Ordinal)}}
            helm install demo charts/kv-cluster --values charts/kv-cluster/values-production.yaml \
                --set spec.snapshots.destination.s3.bucket={{MinioBucket.Name}} \
                --set spec.snapshots.destination.s3.endpoint={{_store.Endpoint}} \
                --set "spec.snapshots.destination.encryption.recipients={$(age-keygen -y identity)}" \
                --set spec.resources.requests.memory=2Gi,spec.resources.limits.memory=2Gi \
                --set spec.replicas={{replicas}},spec.archive.intervalSeconds=2
            helm get values demo --output json > demo-values.json
            """);
        await ApplyAsync("east", """
            apiVersion: kvoperator.io/v1
            kind: KvUser
            metadata: { name: shop }
            spec: { cluster: demo, permissions: [{ prefix: /shop/, access: ReadWrite }] }
            """);
        var cluster = new ScenarioCluster(_east, "demo");
        await cluster.UntilAsync("be ready", ScenarioCluster.IsReady);
        await UserClient.UntilAsync(_east, "shop");
        await PutAsync("east", "/first");
        await cluster.UntilAsync("archive the write", now => now.Status.Archive?.UntilRevision >= 2);
        return cluster;
    }

    /// <summary>Seals by hand for a plan that is never confirmed, so that the standby cannot be faster.</summary>
    private async Task SealAsync(ScenarioCluster source)
    {
        await ApplyAsync("west", """
            apiVersion: kvoperator.io/v1
            kind: KvRestore
            metadata: { name: begun }
            spec: { cluster: demo, from: { standby: { mode: Switchover } } }
            """);
        await source.AnnotateAsync(Names.Seal, await _shell.RunAsync("""
            kubectl --context west wait kvr/begun --for=jsonpath='{.status.plan.id}' --timeout=3m > /dev/null
            kubectl --context west get kvr/begun -o jsonpath='{.status.plan.sealRequest}'
            """));
        await source.UntilAsync("be sealed", now => now.Status.Seal?.Step == SealStep.Sealed);
    }

    private async Task SignalArchiverAsync(int signal)
    {
        V1Pod pod = (await _east.Client.ListAsync<V1Pod>(_east.Space))
            .Single(each => each.GetLabel(ArchiverPod.Label) == "demo" && each.DeletionTimestamp() is null);
        int group = int.Parse(pod.Status.ContainerStatuses![0].ContainerID!.Split("://")[1], provider: null);
        Assert.True(SystemCalls.Send(-group, signal));
    }

    private Task<string> ApplyAsync(string context, string manifests, string flags = "") =>
        _shell.RunAsync($"kubectl --context {context} apply {flags} -f - <<'END'\n{manifests}\nEND");

    private Task<string> PutAsync(string context, string key) =>
        _shell.RunAsync($"kubectl kv ctl demo --context {context} put {key} yes");

    private async Task<string> ListKeysAsync(string context) =>
        (await _shell.RunAsync($"kubectl kv ctl demo --context {context} get / --prefix --keys-only | xargs")).Trim();
}
