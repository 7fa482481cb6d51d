using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Operator.Tests.Scenarios;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.TaskPages;

/// <summary>Follows docs/backup/quorum-loss.md and docs/backup/restore.md.</summary>
[OutsideGate("RecoveryScenarios recovers a quorum, and WholeLifeTests restores in place.")]
public sealed class RecoveryPageTests : PageTest
{
    private const string QuorumPage = "docs/backup/quorum-loss.md";
    private const string RestorePage = "docs/backup/restore.md";

    [Fact]
    public async Task A_lost_quorum_is_recovered_with_the_plugin_and_without_it()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 3, hasBackups: false);
        await PutAsync("a", "first");
        await LoseTwoVolumesAsync(cluster);

        PageWalk page = new PageWalk(QuorumPage, Shell).Open("Steps");
        await page.RunAsync("kv status", code: 2);
        Assert.EndsWith("\ndemo is ready.\n", await page.RunAsync("kv recover"), Ordinal);
        await page.RepeatAsync("kv status");
        Assert.Equal("first", await GetAsync("a"));

        await PutAsync("a", "second");
        await LoseTwoVolumesAsync(cluster);
        Assert.Contains("its volume is lost", await page.Open("Without the plugin").RunAsync("describe"), Ordinal);
        await page.RunAsync("kind: KvRestore");
        var confirmation = new PageWalk(RestorePage, Shell) { Placeholders = { ["before-deletion"] = "rescue" } };
        await page.RunAsync("kubectl wait");
        await confirmation.Open("2. Confirm").RunAsync("confirm");

        page.MustBeComplete();
        await cluster.UntilReadyAsync();
        Assert.Equal("second", await GetAsync("a"));
    }

    [Fact]
    public async Task A_moment_is_restored_and_the_restore_is_taken_back()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 3, hasBackups: true);
        await UntilArchivedAsync(cluster, await PutAsync("kept", "yes"));
        DateTime moment = DateTime.UtcNow.AddSeconds(1); // its fraction is cut off
        await Site.UntilAsync("the moment to pass", () => Task.FromResult(DateTime.UtcNow > moment.AddSeconds(2)));
        await PutAsync("bad", "yes");
        await UntilArchivedAsync(cluster, await PutAsync("worse", "yes"));

        var page = new PageWalk(RestorePage, Shell) { Placeholders = { ["2026-01-31T12:00:00Z"] = $"{moment:s}Z" } };
        Assert.Matches("Restorable +20.*revisions", await page.Open("Steps").RunAsync("kv backups"));
        Assert.Matches("(?s)kubectl delete kvr .*Set aside +data-demo-0", await page.RunAsync("kv restore"));
        Assert.Equal(["kept"], Regex.Split((await page.RunAsync("kv ctl")).Trim(), @"\s+"));
        await page.Open("Take it back").RunAsync("--old-volumes");

        page.MustBeComplete();
        Assert.Equal("yes", await GetAsync("worse"));
    }

    private async Task LoseTwoVolumesAsync(ScenarioCluster cluster)
    {
        string[] lost = [.. cluster.Pods.Select(pod => pod.Name()).Order(StringComparer.Ordinal).Take(2)];
        await Site.Operator.KillAsync(); // so that it cannot replace one member before the next is lost
        await Shell.RunAsync($"""
            kubectl delete pvc data-{lost[0]} data-{lost[1]} --wait=false
            kubectl delete pod {lost[0]} {lost[1]} --grace-period=1
            kubectl wait --for=delete pvc/data-{lost[0]} pvc/data-{lost[1]} --timeout=2m
            """);
        Site.Operator.Start();
        await cluster.UntilAsync("report the loss", now => now.Status.Conditions!.Any(
            each => each is { Type: "Available", Reason: "QuorumLost" }));
    }
}
