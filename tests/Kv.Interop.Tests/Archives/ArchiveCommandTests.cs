using System.Text.Json;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Chaos;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>Runs the archive commands as processes against real members.</summary>
public sealed class ArchiveCommandTests : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly Dictionary<string, string> _variables = [];

    private string Url => $"file://{_folder["archive"]}";

    [Fact]
    public async Task An_encrypted_archive_outlasts_failures_and_restores_for_etcd()
    {
        await using TestCluster cluster = await TestCluster.StartAsync(
            [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours]);
        string[] flags =
            [$"--to={Url}", "--compress", $"--recipient={await CreateKeyAsync(_folder["key"])}", "--keep-for=1h"];
        await using (var archiver = new ArchiverProcess([.. flags, $"--endpoints={cluster.Nodes["m1"].Url}"]))
        {
            await archiver.UntilAsync(revision: 1);
            await PutAsync(cluster, "m1", "secret-name");

            // The only member that the archiver has as an endpoint is replaced.
            await cluster.LeadAsync("m1");
            await cluster.KillAsync("m1");
            await cluster.RemoveAsync("m1");
            await cluster.JoinAsync("m4", NodeProgram.Ours);
            await archiver.UntilAsync(await PutAsync(cluster, "m4", "b"));
        }

        await PutAsync(cluster, "m2", "c");
        HashKVResponse then = await cluster.AskAsync<HashKVResponse>("m2", "Maintenance/HashKV", new HashKVRequest());
        string endpoints = $"--endpoints={cluster.Nodes["m2"].Url}";
        await using var second = new ArchiverProcess([.. flags, endpoints]);
        string time = (string)(await second.UntilAsync(then.HashRevision))["until"]!;
        await PutAsync(cluster, "m3", "later");

        _variables["AGE_IDENTITY"] = await File.ReadAllTextAsync(_folder["key"]);
        Assert.Equal(5, Json(await RunAsync("verify", endpoints)).GetProperty("revision").GetInt64());
        Assert.Contains("kv_archive_failing 0\n", await second.GetAsync("/metrics"), StringComparison.Ordinal);
        await second.MustStopCleanlyAsync();
        Assert.Equal(1, Json(await RunAsync("list", "-w", "json")).GetArrayLength());
        JsonElement dry = Json(await RunAsync("restore", "--dry-run", $"--to-time={time}"));
        Assert.Equal(then.Hash, dry.GetProperty("hash").GetUInt32());
        await MustRestoreForEtcdAsync(dry.GetProperty("index").GetInt64(), then);
        await MustOpenOnlyWithTheKeyAsync();
    }

    [Fact]
    public async Task After_a_key_rotation_the_history_lists_what_the_given_key_opens()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        string endpoints = $"--endpoints={cluster.Nodes["m1"].Url}";
        foreach (string name in new[] { "old", "new" })
        {
            string recipient = await CreateKeyAsync(_folder[name]);
            await using var archiver = new ArchiverProcess([endpoints, $"--to={Url}", $"--recipient={recipient}"]);
            await archiver.UntilAsync(status => $"{status["keys"]?.AsArray()[^1]!["recipients"]![0]}" == recipient);
            await archiver.UntilAsync(await PutAsync(cluster, "m1", $"/{name}, x"));
        }

        ProgramRun listed = await RunAsync("history", "--prefix=/", "-w=json", $"--identity={_folder["new"]}");

        Assert.Equal("/new, x", Assert.Single(Json(listed).EnumerateArray()).GetProperty("key").GetString());
        ProgramRun columns = await RunAsync("history", "--prefix=/", $"--identity={_folder["new"]}");
        Assert.Equal(@"/new\x2c x", columns.Output.Split(", ")[5]);
        Assert.Contains("were not searched", listed.Errors, StringComparison.Ordinal);
        MustFail(await RunAsync("history", "--prefix=/", $"--identity={_folder["old"]}"), "is not encrypted for");
    }

    [Fact]
    public async Task An_undo_lists_then_writes_and_leaves_changed_keys_alone()
    {
        await using NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, new NodeSettings(_folder["node"]) { Extra = ["--bcrypt-cost=4"] });
        async Task<string> CtlAsync(string line) => (await ProgramRun.StartAsync(
            NodeProgram.Ours.File, ["etcdctl", $"--endpoints={node.Url}", .. line.Split(' ')], "", _variables))
            .MustSucceed().Output.Trim();
        string[] flags = [$"--endpoints={node.Url}", "--prefix=/a/", "--before-deletion-of=/a/gone"];
        foreach (string line in "user add root:pw,user grant-role root root,auth enable".Split(','))
            await CtlAsync(line);
        await using (var denied = new ArchiverProcess([flags[0], $"--to={Url}"]))
            await denied.UntilAsync(status => $"{status["problem"]}".Contains("root role", StringComparison.Ordinal));
        _variables["ETCDCTL_USER"] = "root:pw";
        await using var archiver = new ArchiverProcess([flags[0], $"--to={Url}"], _variables);
        await archiver.UntilAsync(revision: 1);
        (string alive, string ended) =
            ((await CtlAsync("lease grant 600")).Split(' ')[1], (await CtlAsync("lease grant 600")).Split(' ')[1]);
        foreach (string line in new[]
        {
            $"put /a/gone 1 --lease={alive}", "put /a/same 1", "put /a/changed 1", "put /a/raced 1", "put /b 1",
            $"put /a/lock 1 --lease={ended}", "del /a/gone", "put /a/changed 2", "put /a/raced 2", "put /a/new 2",
            "put /b 2", $"lease revoke {ended}",
        })
        {
            await CtlAsync(line);
        }

        await archiver.UntilAsync(revision: 13);
        string[] listed = (await RunAsync(["undo", .. flags])).MustSucceed().Output.Trim().Split('\n');
        Assert.Equal("2", await CtlAsync("get /a/changed --print-value-only"));
        await CtlAsync("put /a/raced 3");
        ProgramRun applied = await RunAsync(["undo", .. flags, "--delete-new", listed[^1].Split(' ')[^1]]);

        Assert.Equal(
            "update /a/changed,create /a/gone,lease-ended /a/lock,keep-new /a/new,update /a/raced",
            string.Join(',', listed[1..^1]).Replace("\"", "", StringComparison.Ordinal));
        Assert.True(applied.ExitCode == 3, $"{applied}");
        Assert.Contains("conflict \"/a/raced\"", applied.Output, StringComparison.Ordinal);
        Assert.Equal(
            "/a/changed 1 /a/gone 1 /a/raced 3 /a/same 1 /b 2", (await CtlAsync("get / --prefix")).Replace('\n', ' '));
        Assert.Contains("/a/gone", await CtlAsync($"lease timetolive {alive} --keys"), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_destination_that_fails_blocks_no_write_and_leaves_no_gap()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        await using var archiver = new ArchiverProcess([$"--endpoints={cluster.Nodes["m1"].Url}", $"--to={Url}"]);
        await archiver.UntilAsync(await PutAsync(cluster, "m1", "a"));
        await archiver.UntilAsync(await PutAsync(cluster, "m1", "b"));

        // Folders take the names of the next segments' drafts.
        string log = Directory.GetDirectories(_folder["archive"], "log", SearchOption.AllDirectories).Single();
        string[] obstacles = [.. Enumerable.Range(1, 50).Select(number => $"{log}/.{number:d16}.log.partial")];
        foreach (string path in obstacles)
            await cluster.UntilAsync("the draft is renamed", () => Task.FromResult(TryCreateFolder(path)));
        await PutAsync(cluster, "m1", "c");
        await archiver.UntilAsync(status => $"{status["problem"]}".Contains(log, StringComparison.Ordinal));
        long revision = await PutAsync(cluster, "m1", "d");
        Array.ForEach(obstacles, Directory.Delete);

        JsonNode status = await archiver.UntilAsync(revision);
        Assert.Equal(1, (int)status["timeline"]!);
    }

    [Fact]
    public async Task A_verification_outlasts_a_Service_that_first_leads_to_a_stopping_member()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Ours]);
        Uri member = cluster.Nodes["m1"].Url;
        string service = Loopback.NextAddress();
        await using var archiver = new ArchiverProcess([$"--endpoints={member}", $"--to={Url}"]);
        await archiver.UntilAsync(await PutAsync(cluster, "m1", "a"));
        int dials = 0;
        string? DropFirst() => Interlocked.Increment(ref dials) > 2 ? "client" : null;
        await using var proxy =
            new FaultProxy("m1", service, member.Authority, new Faults(["m1", "client"]), _ => DropFirst());

        ProgramRun verified = await RunAsync("verify", $"--endpoints=http://{service}");

        Assert.Equal(2, Json(verified).GetProperty("revision").GetInt64());
    }

    [Theory]
    [InlineData("restore --dry-run", "holds no archive")]
    [InlineData("restore --to-time=2026-01-31T12:00:00", "must be a time with its zone")]
    [InlineData("restore --to-revision=0", "--to-revision must be a number from 1")]
    [InlineData("restore --to-revision=5 --before-deletion-of=a", "give only one of")]
    [InlineData("undo --endpoints=http://127.0.0.1:1 --prefix=a", "name the moment")]
    [InlineData("undo --endpoints=http://127.0.0.1:1 --prefix=a --to-revision=1 --match=(", "--match: ")]
    [InlineData("verify --endpoints=http://127.0.0.1:1", "no member can be used")]
    public async Task A_wrong_command_names_its_fault(string command, string error) =>
        MustFail(await RunAsync(command.Split(' ')), error);

    [Fact]
    public async Task Etcd_cannot_be_archived_and_is_named()
    {
        await using TestCluster cluster = await TestCluster.StartAsync([NodeProgram.Etcd35]);

        ProgramRun run = await NodeProgram.Ours.RunAsync(
            "archive", "run", $"--endpoints={cluster.Nodes["m1"].Url}", $"--to={Url}", "--exit-after-failing=1s");

        MustFail(run, "is etcd, or a kv-node release that cannot be archived");
    }

    public void Dispose() => _folder.Dispose();

    private static bool TryCreateFolder(string path) => Record.Exception(() => Directory.CreateDirectory(path)) is null;

    private static async Task<long> PutAsync(TestCluster cluster, string member, string key) =>
        (await cluster.AskAsync<PutResponse>(member, "KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8(key) }))
        .Header.Revision;

    private Task<ProgramRun> RunAsync(params string[] arguments) => ProgramRun.StartAsync(
        NodeProgram.Ours.File, ["archive", .. arguments, $"--from={Url}"], environment: _variables);

    private async Task MustRestoreForEtcdAsync(long index, HashKVResponse then)
    {
        var settings = new NodeSettings(_folder["restored"]);
        string[] restore =
        [
            "restore", "--timeline=1", $"--to-index={index}", $"--data-dir={settings.DataDirectory}", "--name=m1",
            $"--initial-cluster=m1={settings.PeerUrl}", $"--initial-advertise-peer-urls={settings.PeerUrl}",
            "--bump-revision=0",
        ];
        ProgramRun first = await RunAsync(restore);
        first.MustSucceed();
        MustFail(await RunAsync(restore), "not empty");
        Assert.Equal(first.Output, (await RunAsync([.. restore, $"--data-marker={_folder["marker"]}"])).Output);

        await using NodeProcess etcd = await NodeProcess.StartAsync(NodeProgram.Etcd35, settings);
        using var client = new ApiClient(etcd.Url);
        HashKVResponse hash = await client.CallAsync<HashKVResponse>("Maintenance/HashKV", new HashKVRequest());
        Assert.Equal((then.HashRevision, then.Hash), (hash.Header.Revision, hash.Hash));
    }

    private async Task MustOpenOnlyWithTheKeyAsync()
    {
        const string Script = """
            ! grep -rq secret-name "$1" || exit 2
            for file in "$1"/*/log/*.log; do
                ! grep -aq '"isEncoded":true' "$file" || tail -n +2 "$file" | head -c -65 | age -d -i "$2" | zstd -d
            done | grep -ac secret-name
            """;
        (await ProgramRun.StartAsync("bash", ["-c", Script, "open", _folder["archive"], _folder["key"]])).MustSucceed();
        await CreateKeyAsync(_folder["other"]);
        MustFail(await RunAsync("restore", "--dry-run", $"--identity={_folder["other"]}"), "is not encrypted for");
    }
}
