using System.Net;
using Kv.Files;
using Kv.Operator.Api;
using Kv.Operator.Tests.Scenarios;
using Kv.Sandbox.ApiServer.Storage;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.TaskPages;

/// <summary>Damages the files of real members, and follows docs/operate/damage.md.</summary>
[OutsideGate("SelfRepairTests and CorruptionTests damage real members, and RepairTests simulates the operator.")]
public sealed class DamagePageTests : PageTest
{
    private const string Page = "docs/operate/damage.md";
    private const string Right = "the-right-value";
    private const string Wrong = "the-wrong-value";

    [Fact]
    public async Task A_member_with_a_damaged_log_is_replaced()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 3, hasBackups: true);
        await PutAsync("a", Right);
        Directory.Delete(Path.Combine(await DataOfAsync("demo-1"), "member/wal"), recursive: true);

        PageWalk page = new PageWalk(Page, Shell).Open("The log is damaged, or a file is gone");
        await page.RecognizeAsync();
        await page.RunAsync("kv snapshot");
        await page.RunAsync("delete pvc");
        await page.RepeatAsync("kv status", until: shown => shown.Contains("demo-3", Ordinal));

        page.MustBeComplete();
        Assert.DoesNotContain((await cluster.UntilReadyAsync()).Status.Members!, line => line.Name == "demo-1");
        Assert.Equal(Right, await GetAsync("a"));
    }

    [Fact]
    public async Task A_damaged_sole_member_is_restored_from_its_archive()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 1, hasBackups: true);
        await UntilArchivedAsync(cluster, await PutAsync("a", Right));
        PageWalk page = await DamageSoleMemberAsync();

        Assert.Matches(@"Restorable +20", await page.RunAsync("kv backups"));
        Assert.EndsWith("\ndemo is ready.\n", await page.Open("With a backup").RunAsync("kv restore"), Ordinal);

        page.MustBeComplete();
        Assert.Equal(Right, await GetAsync("a"));
        await MustKeepAsync("data-demo-0");
    }

    [Fact]
    public async Task A_damaged_sole_member_without_a_backup_is_accepted()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 1, hasBackups: false);
        await PutAsync("a", Right);
        PageWalk page = await DamageSoleMemberAsync();

        Assert.DoesNotMatch("Restorable +20| Done ", await page.RunAsync("kv backups"));
        await page.Open("Without a backup").RunAsync("kv accept");
        await page.RepeatAsync("kv status", until: shown => shown.Contains("demo: Running", Ordinal));
        page.Placeholders["FILE"] = "accepted.db";
        await page.RunAsync("snapshot save");

        page.MustBeComplete();
        Assert.Equal(Wrong, await GetAsync("a"));
        Assert.Contains(Wrong, await File.ReadAllTextAsync(Path.Combine(Shell.Home, "accepted.db")), Ordinal);
    }

    [Fact]
    public async Task Without_a_majority_the_wrong_members_are_removed()
    {
        await using ScenarioCluster cluster = await CreateAsync(replicas: 3, hasBackups: false);
        await PutAsync("a", Right);
        await MakeAllDifferAsync(cluster);

        PageWalk page = new PageWalk(Page, Shell).Open("No majority");
        await page.RecognizeAsync();
        List<string> wrong = [];
        foreach (string member in (string[])["demo-0", "demo-1", "demo-2"])
        {
            page.Placeholders["demo-0"] = member;
            await page.Open("No majority").RunAsync("snapshot save");
            if (!(await File.ReadAllTextAsync(Path.Combine(Shell.Home, $"{member}.db"))).Contains(Right, Ordinal))
                wrong.Add(member);
        }

        Assert.Equal(["demo-1", "demo-2"], wrong);
        foreach (string member in wrong)
        {
            V1KvCluster before = await cluster.GetAsync();
            page.Placeholders["ID"] = before.Status.Members!.Single(line => line.Name == member).Id!;
            await page.Open("No majority", from: "member list").RepeatAsync("member remove");
        }

        await page.RunAsync("alarm disarm");

        page.MustBeComplete();
        await cluster.UntilReadyAsync();
        await PutAsync("b", "later");
        Assert.Equal(Right, await GetAsync("a"));
        await MustKeepAsync("data-demo-1");
        await MustKeepAsync("data-demo-2");
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_snapshot_and_a_copied_volume_show_their_keys(bool hasLogVolume)
    {
        const string Section = "Read the keys of a copy";
        await using ScenarioCluster cluster = await CreateAsync(replicas: 1, hasBackups: false, hasLogVolume);
        var page = new PageWalk(Page, Shell);
        page.Placeholders["32379"] = $"{TestPorts.Next(IPAddress.Loopback)}";
        page.Placeholders["32380"] = $"{TestPorts.Next(IPAddress.Loopback)}";
        page.Placeholders["kill $!"] = "kill $!; wait"; // a person is slower than the member's shutdown
        page.Placeholders["kv-node "] = $"{StoreNode.Program} ";

        await PutAsync("a", "first");
        await Shell.RunAsync("kubectl kv ctl demo snapshot save demo-0.db");
        await page.Open(Section).RunAsync("snapshot restore");
        await page.Skip().RunAsync("--prefix");
        Assert.Equal("a\nfirst\n", await Shell.RunAsync("cat keys.txt; rm -r copy"));

        // The database is the one from before the last write, as after a crash.
        string data = await DataOfAsync("demo-0");
        await Shell.RunAsync($"kubectl kv ctl demo defrag; cp {data}/member/snap/db earlier.db"); // commits
        await PutAsync("b", "last");
        await Shell.RunAsync($"cp -r {data} copy; mv earlier.db copy/member/snap/db");
        if (hasLogVolume)
            await Shell.RunAsync($"cp -r {await Site.VolumeOfAsync("log-demo-0")}/wal copy/member/wal");
        await page.Open(Section).Skip().RunAsync("data detach");
        await page.RunAsync("--prefix");

        page.MustBeComplete();
        Assert.Equal("a\nfirst\nb\nlast\n", await Shell.RunAsync("cat keys.txt"));
    }

    private async Task<string> DataOfAsync(string member) =>
        Path.Combine(await Site.VolumeOfAsync($"data-{member}"), "data");

    private async Task ChangeValueAsync(string member, string value) =>
        DiskDamage.Replace(new RealDisk(), Path.Combine(await DataOfAsync(member), "member/snap/db"), Right, value);

    private async Task<PageWalk> DamageSoleMemberAsync()
    {
        await Shell.RunAsync("kubectl kv ctl demo defrag"); // commits
        await ChangeValueAsync("demo-0", Wrong);
        var page = new PageWalk(Page, Shell);
        await page.Open("Damaged data")
            .RepeatAsync("kv status", code: 2, until: shown => shown.Contains("Fault: QuorumLost", Ordinal));
        return page.Open("No member has a sound database");
    }

    /// <summary>Gives two members other values with valid checksums, so that no member finds damage by itself.
    /// </summary>
    private async Task MakeAllDifferAsync(ScenarioCluster cluster)
    {
        await cluster.ChangeAsync("""{"hibernated":true}""");
        await cluster.UntilPodsAsync("end", pods => pods.Count == 0);
        foreach ((string member, string value) in new[] { ("demo-1", Wrong), ("demo-2", "the-third-value") })
        {
            await ChangeValueAsync(member, value);
            await ReleaseBuild.Current.RunNodeAsync("data", "accept", await DataOfAsync(member));
        }

        await cluster.ChangeAsync("""{"hibernated":false}""");
    }
}
