using System.Text.Json;
using Kv.Backup;
using Kv.Node.Tests.Cli;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

public sealed class SnapshotCatalogTests : IDisposable
{
    private readonly TempDirectory _folder = new();

    private string Url => $"file://{_folder["demo"]}";

    [Fact]
    public async Task The_list_shows_the_state_of_each_file()
    {
        await AddAsync("good.db.zst", day: 1);
        await AddAsync("00000000000000ab/cut.db", day: 2);
        await File.WriteAllTextAsync(_folder["demo/00000000000000ab/cut.db"], "");
        await File.WriteAllTextAsync(_folder["demo/by-etcdctl.db"], "");
        await File.WriteAllTextAsync(_folder["demo/.next.db.partial"], "");
        await File.WriteAllTextAsync(_folder["demo/next.db.label"], "{}");

        string[] rows = NodeCommandsTests.Run("snapshot", "list", $"--in={Url}").Output.Trim().Split('\n');

        Assert.Equal(3, rows.Length);
        Assert.Equal($"demo, a1, 2026-01-01T00:00:00Z, 1, 3, verified, {Url}/good.db.zst", rows[0]);
        Assert.Single(
            rows, row => row.EndsWith($", , 0, changed, {Url}/00000000000000ab/cut.db", StringComparison.Ordinal));
        Assert.Single(rows, row => row.EndsWith($", , 0, unlabeled, {Url}/by-etcdctl.db", StringComparison.Ordinal));
        Assert.All(rows, row => Assert.StartsWith("demo, ", row, StringComparison.Ordinal));
    }

    [Fact]
    public async Task Pages_fit_in_a_termination_message_and_leave_nothing_out()
    {
        string[] names = [.. Enumerable.Range(10, 20).Select(number => $"{new string('n', 200)}{number}.db")];
        foreach (string name in names)
            await AddAsync(name, day: 1);

        List<string> seen = [];
        for (bool more = true; more && seen.Count <= names.Length;)
        {
            string after = $"--after={seen.LastOrDefault()}";
            NodeCommandsTests.Run("snapshot", "list", $"--in={Url}", after, $"--message-file={_folder["page"]}");
            Assert.InRange(new FileInfo(_folder["page"]).Length, 100, 4096);
            var page = JsonElement.Parse(await File.ReadAllTextAsync(_folder["page"]));
            seen.AddRange(page.GetProperty("entries").EnumerateArray().Select(each => $"{each.GetProperty("path")}"));
            more = page.GetProperty("more").GetBoolean();
        }

        Assert.Equal(names, seen);
    }

    [Fact]
    public async Task The_newest_goes_by_the_label_and_not_by_the_name_or_the_time_of_the_file()
    {
        await AddAsync("a.db", day: 3, clusterId: "b2");
        await AddAsync("z.db", day: 2);

        Assert.Equal("a.db", await NewestAsync());
        Assert.Equal("z.db", await NewestAsync("a1"));
        await MustRefuseAsync("holds no snapshot of the cluster c3", "c3");
    }

    [Fact]
    public async Task Neither_a_cluster_that_started_empty_nor_its_predecessor_is_chosen_by_guessing()
    {
        await AddAsync("real.db", day: 1);
        await AddAsync("b2/empty.db", day: 2, clusterId: "b2");

        await MustRefuseAsync("unrelated clusters");
        Assert.Equal("real.db", await NewestAsync("a1"));
        Assert.Equal("b2/empty.db", await NewestAsync("b2"));
    }

    [Fact]
    public async Task A_cluster_in_a_subfolder_is_not_unrelated_to_its_own_manual_snapshot()
    {
        await AddAsync("manual.db", day: 1, clusterId: "b2");
        await AddAsync("b2/scheduled.db", day: 2, clusterId: "b2");

        Assert.Equal("b2/scheduled.db", await NewestAsync());
    }

    [Fact]
    public async Task An_older_snapshot_never_stands_in_for_a_damaged_newest()
    {
        await AddAsync("old.db", day: 1);
        await AddAsync("new.db", day: 2);
        await File.WriteAllTextAsync(_folder["demo/new.db"], "");

        await MustRefuseAsync("new.db, is changed");
    }

    public void Dispose() => _folder.Dispose();

    private async Task<string> NewestAsync(string? clusterId = null) =>
        (await new SnapshotCatalog(new VolumeStore(), StoreLocation.OfFolder(Url).Key)
            .FindNewestAsync(clusterId, CancellationToken.None)).Path;

    private async Task MustRefuseAsync(string cause, string? clusterId = null) => Assert.Contains(
        cause,
        (await Assert.ThrowsAsync<CommandFailedException>(() => NewestAsync(clusterId))).Message,
        StringComparison.Ordinal);

    private Task<StoredSnapshotInfo> AddAsync(string path, int day, string clusterId = "a1") =>
        new SnapshotStorage(new VolumeStore(), _folder[$"demo/{path}"][1..]).PutAsync(
            "me",
            new MemoryStream([1, 2, 3]),
            (sha256, size) => new("me", sha256, day, size)
            {
                Time = new DateTime(2026, 1, day, 0, 0, 0, DateTimeKind.Utc),
                ClusterId = clusterId,
            },
            CancellationToken.None);
}
