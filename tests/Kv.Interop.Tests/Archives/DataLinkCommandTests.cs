using System.Text.Json;
using System.Text.Json.Nodes;
using Kv.Backup;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>Follows the link to a cluster's origin through the real programs: from a restore or a promotion into the
/// data directory, from the member to the archiver, and into the commands that read the past.</summary>
public sealed class DataLinkCommandTests : IDisposable
{
    private readonly TempDirectory _folder = new();

    private string East => $"file://{_folder["east"]}";

    private string West => $"file://{_folder["west"]}";

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_reinstalled_cluster_records_its_restore_and_obeys_the_mark_of_its_earlier_life(bool isExpired)
    {
        string recipient = $"--recipient={await CreateKeyAsync(_folder["key"])}";
        string[] read = [$"--from={East}", $"--identity={_folder["key"]}"];
        string firstId;
        await using (NodeProcess first = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["first"])))
        await using (ArchiverProcess archiver = StartArchiver(first, East, "--owner=first", recipient))
        {
            firstId = (string)(await archiver.UntilAsync(revision: 1))["clusterId"]!;
            await CtlAsync(first, "put a kept");
            await archiver.UntilAsync(revision: 2);
        }

        var settings = new NodeSettings(_folder["second"]);
        (await ArchiveAsync(["restore", .. read, .. MemberFlags(settings)])).MustSucceed();
        await using NodeProcess second = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        await using ArchiverProcess later = StartArchiver(second, East, "--owner=second", recipient);
        string secondId = (string)(await later.UntilAsync(revision: 2))["clusterId"]!;

        using var store = new VolumeStore();
        var folder = new ArchiveFolder(store, $"{_folder["east"][1..]}/");
        DataLink? link = (await folder.TryReadAsync<TimelineRecord>(folder.TimelineKey(2), Token))?.Header.Continues;
        Assert.Equal(new DataLink(LinkKind.Restore, firstId) { Url = folder.Url, Timeline = 1, Revision = 2 }, link);

        // A standby may hold the first cluster for longer than retention keeps that cluster's timeline.
        if (isExpired)
        {
            Directory.Delete(Directory.GetDirectories(_folder["east"], "00000001-*").Single(), recursive: true);
            File.Delete($"/{folder.TimelineKey(1)}");
        }

        string[] mark = ["mark-replaced", .. read, $"--cluster-id={firstId}", "--replaced-by=b0b", "--at-revision=2"];
        Assert.True(Json(await ArchiveAsync(mark)).GetProperty("stops").GetBoolean());
        Assert.True(File.Exists(_folder[$"east/replaced/{secondId}"]));
        await later.UntilAsync(status => (string?)status["replacedBy"] == "b0b");
        ProgramRun lost = await ArchiveAsync(["lost-writes", .. read, "--write-out=table"]);
        Assert.Contains($"To list them, pass --cluster-id={secondId} ", lost.Errors, StringComparison.Ordinal);
        Assert.Equal(isExpired, lost.Errors.Contains("no longer has the log", StringComparison.Ordinal));
        Assert.Equal(isExpired ? 1 : 0, lost.ExitCode);
        Assert.StartsWith("┌", lost.Output, StringComparison.Ordinal); // The plugin shows notes only beside a list.

        string notes = (await ArchiveAsync(["lost-writes", .. read, "--after-revision=1"])).Errors;
        Assert.Contains($"the writes of the cluster {firstId} after revision 1", notes, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_cluster_that_begins_empty_finds_its_earlier_life_and_its_mark_whatever_its_revision()
    {
        string recipient = $"--recipient={await CreateKeyAsync(_folder["key"])}";
        string[] inspect = ["inspect", $"--from={East}", recipient];
        Assert.Equal("{\"replaced\":false}", (await ArchiveAsync(inspect)).MustSucceed().Output.Trim());
        string firstId;
        await using (NodeProcess first = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["first"])))
        await using (ArchiverProcess archiver = StartArchiver(first, East, "--owner=first", recipient))
        {
            await CtlAsync(first, "put a kept");
            firstId = (string)(await archiver.UntilAsync(revision: 2))["clusterId"]!;
        }

        JsonElement past = Json(await ArchiveAsync(inspect));
        Assert.False(past.GetProperty("wasRestored").GetBoolean());
        JsonElement life = past.GetProperty("earlierLife");
        Assert.Equal((1, 2), (life.GetProperty("timeline").GetInt32(), life.GetProperty("untilRevision").GetInt32()));
        string[] mark = ["mark-replaced", $"--from={East}", $"--identity={_folder["key"]}", $"--cluster-id={firstId}"];
        (await ArchiveAsync([.. mark, "--replaced-by=b0b", "--at-revision=2"])).MustSucceed();
        Assert.Equal("b0b", Json(await ArchiveAsync(inspect)).GetProperty("replacedBy").GetString());

        await using NodeProcess second = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["second"]));
        foreach (int value in Enumerable.Range(0, 3))
            await CtlAsync(second, $"put a {value}");
        await using ArchiverProcess later = StartArchiver(second, East, "--owner=second", recipient);
        await later.UntilAsync(status => (string?)status["replacedBy"] == "b0b");
    }

    [Fact]
    public async Task A_promoted_cluster_undoes_and_lists_changes_from_before_the_promotion()
    {
        var settings = new NodeSettings(_folder["standby"]);
        string sourceId = await LeaveStandbyBehindAsync(settings.DataDirectory);
        (await ArchiveAsync(["promote", "--force", .. MemberFlags(settings)])).MustSucceed();
        await using NodeProcess promoted = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        await using ArchiverProcess archiver = StartArchiver(promoted, West);
        JsonNode link = (await archiver.UntilAsync(status => status["promotion"] is not null))["promotion"]!;
        Assert.InRange((long)(await archiver.UntilAsync(revision: 3))["untilRevision"]!, 2_000_000_000, 3_000_000_000);
        var earlier = new EarlierCluster((string?)link["clusterId"], (long?)link["revision"]);
        Assert.Equal(new EarlierCluster(sourceId, Revision: 3), earlier);

        string[] undo = ["undo", $"--endpoints={promoted.Url}", "--prefix=a", "--before-deletion-of=a"];
        MustFail(await ArchiveAsync([.. undo, $"--from={West}"]), "no deletion of the key");
        string listed = (await ArchiveAsync([.. undo, $"--from={East}"], earlier)).MustSucceed().Output;
        string apply = listed.Trim().Split(' ')[^1];
        (await ArchiveAsync([.. undo, $"--from={East}", apply], earlier)).MustSucceed();
        Assert.Equal("a\nkept\n", await CtlAsync(promoted, "get a"));

        JsonElement history = Json(await ArchiveAsync(["history", $"--from={East}", "--of=a", "-w=json"], earlier));
        Assert.Equal([2, 3], history.EnumerateArray().Select(row => row.GetProperty("revision").GetInt64()).Order());
    }

    public void Dispose() => _folder.Dispose();

    private static ArchiverProcess StartArchiver(NodeProcess node, string url, params string[] flags) =>
        new([$"--endpoints={node.Url}", $"--to={url}", .. flags]);

    private static string[] MemberFlags(NodeSettings settings) =>
    [
        $"--data-dir={settings.DataDirectory}", "--name=m1", $"--initial-cluster=m1={settings.PeerUrl}",
        $"--initial-advertise-peer-urls={settings.PeerUrl}",
    ];

    private static Task<ProgramRun> ArchiveAsync(string[] words, EarlierCluster? earlier = null)
    {
        Dictionary<string, string> variables = new() { [EarlierCluster.Variable] = $"{earlier}" };
        return ProgramRun.StartAsync(NodeProgram.Ours.File, ["archive", .. words], environment: variables);
    }

    private static async Task<string> CtlAsync(NodeProcess node, string line)
    {
        string[] etcdctl = ["etcdctl", $"--endpoints={node.Url}", "--command-timeout=30s", "--dial-timeout=30s"];
        return (await NodeProgram.Ours.RunAsync([.. etcdctl, .. line.Split(' ')])).MustSucceed().Output;
    }

    /// <summary>The source puts and deletes a key twice, and the standby gets only the first two of those changes.
    /// </summary>
    /// <returns>The source's ID.</returns>
    private async Task<string> LeaveStandbyBehindAsync(string dataDirectory)
    {
        await using NodeProcess source = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["source"]));
        await using ArchiverProcess archiver = StartArchiver(source, East);
        await archiver.UntilAsync(revision: 1);
        await using var standby = new ArchiverProcess([$"--from={East}", $"--data-dir={dataDirectory}"], follows: true);
        await CtlAsync(source, "put a kept");
        await CtlAsync(source, "del a");
        await standby.UntilAsync(status => (long?)status["revision"] == 3);
        await standby.MustStopCleanlyAsync();
        await CtlAsync(source, "put a lost");
        await CtlAsync(source, "del a");
        return (string)(await archiver.UntilAsync(revision: 5))["clusterId"]!;
    }
}
