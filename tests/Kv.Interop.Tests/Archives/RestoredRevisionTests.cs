using System.Globalization;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>A cluster that <c>archive restore</c> creates repeats no revision and no ID, without any flag for that.
/// </summary>
public sealed partial class RestoredRevisionTests : IDisposable
{
    private readonly TempDirectory _folder = new();
    private int _restores;

    private string Url => $"file://{_folder["archive"]}";

    [Fact]
    public async Task A_watcher_of_a_discarded_history_gets_an_error_after_each_restore_of_the_same_moment()
    {
        var settings = new NodeSettings(_folder["old"]);
        (string Id, long Revision) seen;
        await using (NodeProcess old = await NodeProcess.StartAsync(NodeProgram.Ours, settings))
        {
            await using (ArchiverProcess archiver = await ArchiveAsync(old))
                await archiver.UntilAsync((await PutAsync(old, count: 4)).Revision);
            seen = await PutAsync(old, count: 2); // The archive never gets these writes, or those of the later rounds.
        }

        List<string> ids = [seen.Id];
        for (int round = 0; round < 2; round++)
        {
            settings = settings with { DataDirectory = _folder[$"round-{round}"] };
            (await RestoreAsync(settings, [settings])).MustSucceed();
            await using NodeProcess restored = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
            long resumeAt = seen.Revision + 1;
            seen = await PutAsync(restored, count: 6);

            Assert.Contains("compacted", (await CtlAsync(restored, $"watch k --rev={resumeAt}")).Errors, Ordinal);
            Assert.DoesNotContain(seen.Id, ids);
            ids.Add(seen.Id);
        }
    }

    [Fact]
    public async Task Members_agree_while_the_archive_grows_and_a_person_decides_once_their_cluster_is_in_it()
    {
        NodeSettings[] members =
            [.. "123".Select(number => new NodeSettings(_folder[$"m{number}"]) { Name = $"m{number}" })];
        (string Id, long Revision) first;
        await using (NodeProcess old = await NodeProcess.StartAsync(NodeProgram.Ours, new(_folder["old"])))
        await using (ArchiverProcess archiver = await ArchiveAsync(old))
        {
            await archiver.UntilAsync((await PutAsync(old, count: 3)).Revision);
            first = OutcomeOf(await RestoreAsync(members[0], members));
            await archiver.UntilAsync((await PutAsync(old, count: 3)).Revision);
            Assert.Equal(first, OutcomeOf(await RestoreAsync(members[1], members)));
            Assert.NotEqual(first.Id, OutcomeOf(await RestoreAsync(Spare(members[1]), members, moment: 4)).Id);
        }

        NodeProcess[] started =
            await Task.WhenAll(members[..2].Select(each => NodeProcess.StartAsync(NodeProgram.Ours, each)));
        await using (started[0])
        await using (started[1])
        await using (ArchiverProcess archiver = await ArchiveAsync(started[0]))
        {
            Assert.Equal((first.Id, 2_000_000_001), await PutAsync(started[0], count: 1));
            await archiver.UntilAsync(2_000_000_001);
        }

        ProgramRun undecided = await RestoreAsync(members[2], members);
        MustFail(undecided, "To restore it again, add --new-revision 4000000000 for every member");
        MustFail(undecided, "has never run, add --new-revision 2000000000");
        MustFail(await RestoreAsync(members[2], members, "--new-revision=9"), "must be above 2000000001");
        Assert.Equal(first, OutcomeOf(await RestoreAsync(members[2], members, "--new-revision=2000000000")));
        var again = OutcomeOf(await RestoreAsync(Spare(members[0]), members, "--new-revision=4000000000"));
        Assert.NotEqual(first.Id, again.Id);
        Assert.Equal(4_000_000_000, OutcomeOf(await RestoreAsync(Spare(members[0]), members, moment: 2)).Revision);
    }

    public void Dispose() => _folder.Dispose();

    private static (string Id, long Revision) OutcomeOf(ProgramRun restore)
    {
        Match said = Outcome().Match(restore.MustSucceed().Errors);
        return (said.Groups[1].Value, long.Parse(said.Groups[2].Value, CultureInfo.InvariantCulture));
    }

    private static Task<ProgramRun> CtlAsync(NodeProcess node, string line) => NodeProgram.Ours.RunAsync(
        ["etcdctl", $"--endpoints={node.Url}", "--command-timeout=30s", "--dial-timeout=30s", .. line.Split(' ')]);

    /// <returns>The cluster's ID, and the revision of the last write.</returns>
    private static async Task<(string Id, long Revision)> PutAsync(NodeProcess node, int count)
    {
        JsonNode header = new JsonObject();
        for (int put = 0; put < count; put++)
            header = JsonNode.Parse((await CtlAsync(node, "put k v -w=json")).MustSucceed().Output)!["header"]!;
        return ($"{(ulong)header["cluster_id"]!:x}", (long)header["revision"]!);
    }

    [GeneratedRegex(@"the restored cluster (\w+) begins at revision (\d+)")]
    private static partial Regex Outcome();

    private NodeSettings Spare(NodeSettings member) => member with { DataDirectory = _folder[$"spare-{++_restores}"] };

    private async Task<ArchiverProcess> ArchiveAsync(NodeProcess node)
    {
        var archiver = new ArchiverProcess([$"--endpoints={node.Url}", $"--to={Url}"]);
        await archiver.UntilAsync(revision: 1);
        return archiver;
    }

    private Task<ProgramRun> RestoreAsync(
        NodeSettings self, NodeSettings[] members, string? flag = null, int moment = 3) => NodeProgram.Ours.RunAsync(
        [
            "archive", "restore", $"--from={Url}", $"--to-revision={moment}", $"--data-dir={self.DataDirectory}",
            $"--name={self.Name}", $"--initial-advertise-peer-urls={self.PeerUrl}",
            $"--initial-cluster={string.Join(',', members.Select(each => $"{each.Name}={each.PeerUrl}"))}",
            .. new[] { flag }.OfType<string>(),
        ]);
}
