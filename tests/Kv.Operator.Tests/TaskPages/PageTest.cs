using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;

namespace Kv.Operator.Tests.TaskPages;

/// <summary>Gives each test its own sandbox, because all pages call their cluster demo.</summary>
public abstract class PageTest : IAsyncLifetime
{
    private ReaderShell? _shell;

    private protected ScenarioFixture Site { get; } = new();

    private protected ReaderShell Shell => _shell ?? throw new InvalidOperationException("The test has not begun.");

    public async ValueTask InitializeAsync()
    {
        await Site.InitializeAsync();
        _shell = await ReaderShell.OpenAsync(("here", Site));
    }

    public async ValueTask DisposeAsync()
    {
        _shell?.Dispose();
        await Site.DisposeAsync();
        GC.SuppressFinalize(this);
    }

    private protected async Task<ScenarioCluster> CreateAsync(int replicas, bool hasBackups, bool hasLogVolume = false)
    {
        var backups = new SnapshotDestination();
        if (hasBackups)
            backups.PersistentVolumeClaim = new ClaimDestination { ClaimName = await Site.NewClaimAsync("backups") };
        ScenarioCluster cluster = await ScenarioCluster.CreateNamedAsync(Site, "demo", spec =>
        {
            (spec.Replicas, spec.Pod) = (replicas, new() { Flags = ["--data-check-time=5s"] });

            // One zone of the sandbox has a single node, so a replacement may share its zone with another member.
            (spec.Scheduling ??= new()).ZoneSpread = SpreadRule.Off;
            if (hasLogVolume)
                (spec.Storage ??= new()).Log = new();
            if (!hasBackups)
                return;
            spec.Snapshots = new SnapshotScheduleSpec { Schedule = "0 0 1 1 *", Destination = backups };
            spec.Archive = new ArchiveSpec { Destination = backups, IntervalSeconds = 1, VerifyEvery = "never" };
        });
        await cluster.UntilAsync(
            "be ready",
            now => ScenarioCluster.IsReady(now) && (!hasBackups || ScenarioCluster.IsTrue(now, "ArchiveReady")));
        return cluster;
    }

    /// <returns>The revision.</returns>
    private protected async Task<long> PutAsync(string key, string value) => long.Parse(
        await Shell.RunAsync($"kubectl kv ctl demo put {key} {value} -w json | jq .header.revision"), provider: null);

    private protected async Task<string> GetAsync(string key) =>
        (await Shell.RunAsync($"kubectl kv ctl demo get {key} --print-value-only")).Trim();

    private protected static Task<V1KvCluster> UntilArchivedAsync(ScenarioCluster cluster, long revision) =>
        cluster.UntilAsync("archive the write", now => now.Status.Archive?.UntilRevision >= revision);

    private protected async Task MustKeepAsync(string claim) => Assert.Null(
        Assert.IsType<V1PersistentVolumeClaim>(await Site.Client.GetAsync<V1PersistentVolumeClaim>(claim, Site.Space))
            .DeletionTimestamp());
}
