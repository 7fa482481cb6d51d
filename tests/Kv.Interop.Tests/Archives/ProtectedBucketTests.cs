using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Amazon.S3;
using Amazon.S3.Model;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Snapshots.Stores;
using Kv.Testing;
using static System.StringComparison;
using static Kv.Interop.Tests.Archives.ProtectedBucket;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>Runs the commands with the manual's policies, in a bucket with its settings.</summary>
[OutsideGate("It starts dozens of processes. BucketViewTests and StoreVersionTests check the same rules.")]
public sealed class ProtectedBucketTests(MinioServer server) : IClassFixture<MinioServer>, IAsyncLifetime
{
    private readonly ProtectedBucket _bucket = new(server);
    private BackupTool _tool = null!;
    private Dictionary<string, string> _source = [];
    private Dictionary<string, string> _restore = [];

    private static string Now => $"{DateTime.UtcNow:O}";

    [Fact]
    public async Task The_page_restores_every_archived_write_after_all_files_were_overwritten_and_deleted()
    {
        await ArchiveAsync("--compress", $"--recipient={_tool.Recipient}");
        (await TakeAsync("monday.db")).MustSucceed();
        var member = new NodeSettings(_tool.Folder["restored"]);
        (_restore["AS_OF"], _restore["IDENTITY_FILE"]) = (Now, _tool.Identity);
        string page = _bucket.ReadPage("backup/stolen-credentials.md")
            .Replace("/var/lib/kv/data", member.DataDirectory, Ordinal)
            .Replace("http://127.0.0.1:2380", member.PeerUrl, Ordinal);
        string[] steps = [.. Regex.Matches(page, "(?<=```bash\n)kv-node [^`]+").Select(each => each.Value)];

        using AmazonS3Client client = Connect(_source);
        List<S3ObjectVersion> files = (await client.ListVersionsAsync(_bucket.Name)).Versions;
        foreach (S3ObjectVersion file in files)
            await client.PutObjectAsync(new() { BucketName = _bucket.Name, Key = file.Key, ContentBody = "other" });
        MustFail(await RunAsync(_restore, steps[0]), "was replaced (first changed at");
        foreach (S3ObjectVersion file in files)
        {
            await client.DeleteObjectAsync(_bucket.Name, file.Key);
            await MustBeDeniedAsync(() => client.DeleteObjectAsync(_bucket.Name, file.Key, file.VersionId));
            string folder = Path.GetDirectoryName(file.Key)!;
            await MustBeDeniedAsync(() => client.DeleteObjectAsync(_bucket.Name, folder));
            await MustBeDeniedAsync(
                () => client.PutObjectAsync(new() { BucketName = _bucket.Name, Key = folder, ContentBody = "other" }));
        }

        await MustBeDeniedAsync(() => client.DeleteLifecycleConfigurationAsync(_bucket.Name));
        ProgramRun listed = await RunAsync(_restore, steps[0]);
        MustFail(listed, "was hidden by a deletion (first changed at");
        Assert.DoesNotContain("check --from", listed.Errors, Ordinal);
        JsonElement tried = Json(await RunAsync(_restore, steps[1]));
        Assert.StartsWith("The archive ends at revision 14", tried.GetProperty("warning").GetString(), Ordinal);
        Assert.Equal($"{tried}", $"{Json(await RunAsync(_restore, steps[2]))}");
        await using NodeProcess restored = await NodeProcess.StartAsync(NodeProgram.Ours, member);
        Assert.Equal(await ReadKeysAsync(_tool.Endpoint), await ReadKeysAsync($"{restored.Url}"));

        // The Job of a KvRestore has the source's rights, and must not wait for the cluster's later writes.
        Dictionary<string, string> job = [with(_source.UnionBy(_restore, each => each.Key))];
        job["KV_CLUSTER_REVISION"] = "99";
        Assert.Contains("has reached revision 99", (await RunAsync(job, steps[1])).MustSucceed().Output, Ordinal);
        MustFail(await RestoreAsync($"--newest-in {_bucket.Snapshots}"), "monday.db was hidden");
        (await RestoreAsync($"--newest-in {_bucket.Snapshots} --bucket-as-of $AS_OF")).MustSucceed();
        await using var next = new ArchiverProcess(
            [$"--endpoints={restored.Url}", $"--to=s3://{_bucket.Name}/prod/second/prod/demo.archive"], _source);
        await next.UntilAsync(revision: 1_000_000_000);
    }

    [Theory]
    [InlineData("prod/demo/8e9e05c52164694d/monday.db")]
    [InlineData("prod/demo/e9e05c52164694d/monday.db.zst")]
    [InlineData("prod/second/prod/other/monday.db.zst.age")]
    public async Task The_source_can_write_a_snapshot_but_no_file_that_is_named_like_one_of_its_folders(string key)
    {
        string url = $"s3://{_bucket.Name}/{key}";
        string flags = key.EndsWith(".age", Ordinal) ? $"--recipient {_tool.Recipient}" : "";
        string take = $"kv-node snapshot take --endpoints {_tool.Endpoint} --to {url} --owner mine {flags}";
        (await RunAsync(_source, take)).MustSucceed();

        using AmazonS3Client client = Connect(_source);
        for (int depth = 1; depth < key.Split('/').Length; depth++)
        {
            string folder = string.Join('/', key.Split('/').Take(depth));
            foreach (string name in new[] { folder, $"{folder}/" })
            {
                await MustBeDeniedAsync(() => client.DeleteObjectAsync(_bucket.Name, name));
                await MustBeDeniedAsync(
                    () => client.PutObjectAsync(new() { BucketName = _bucket.Name, Key = name, ContentBody = "" }));
            }
        }
    }

    [Fact]
    public async Task A_replaced_snapshot_is_restored_only_by_a_time_or_by_its_hash()
    {
        string url = $"{_bucket.Snapshots}monday.db";
        JsonElement original = Json(await TakeAsync("monday.db")).GetProperty("sha256");
        string past = $"--bucket-as-of {Now}";
        (await RunAsync(_source, $"kv-node snapshot delete --at {url} --owner mine")).MustSucceed();
        MustFail(await RestoreAsync($"--from {url}"), "was hidden");
        await _tool.PutAsync("other", [1]);
        JsonElement other = Json(await TakeAsync("monday.db")).GetProperty("sha256");

        string list = $"kv-node snapshot list --in {_bucket.Snapshots} -w json";
        Assert.Equal("replaced", $"{Json(await RunAsync(_restore, list))[0].GetProperty("state")}");
        Assert.Equal("verified", $"{Json(await RunAsync(_restore, $"{list} {past}"))[0].GetProperty("state")}");
        MustFail(await RunAsync(_restore, $"kv-node snapshot verify --at {url}"), "was replaced");
        MustFail(await RestoreAsync($"--from {url}"), "was replaced");
        MustFail(await RestoreAsync($"--from {url} --sha256 {original}"), "was replaced");
        MustFail(await RestoreAsync($"--from {url} --bucket-as-of 2999-01-01T00:00:00Z"), "in the future");
        MustFail(await RestoreAsync($"--from file://{_tool.Folder["a.db"]} {past}"), "a volume has no versions");
        MustFail(await RestoreAsync($"a.db {past}"), "can only be used with --from");
        (await RestoreAsync($"--from {url} --sha256 {original} {past}")).MustSucceed();
        (await RestoreAsync($"--from {url} --sha256 {other}")).MustSucceed();
        ProgramRun accepted = await RestoreAsync($"--from {url} --bucket-as-of {Now}");
        Assert.Contains($"warning: {url} was replaced", accepted.MustSucceed().Errors, Ordinal);
        var from = _restore.ToDictionary(each => $"FROM_{each.Key}", each => each.Value);
        string copy = $"kv-node snapshot copy --from {url} --to file://{_tool.Folder["a.db"]} --owner mine {past}";
        Assert.Equal($"{original}", $"{Json(await RunAsync(from, copy)).GetProperty("sha256")}");
    }

    [Fact]
    public async Task The_source_can_upload_in_parts_and_its_retention_raises_no_alarm()
    {
        (await RunAsync(_source, $"kv-node snapshot check --in {_bucket.Snapshots}")).MustSucceed();
        await using (ArchiverProcess archiver = StartArchiver("--base-interval=1s", "--keep-for=1s"))
        {
            JsonNode status = await archiver.UntilAsync(revision: 2);
            for (int round = 0; round < 100 && (long?)status["fromRevision"] < 6; round++)
                status = await archiver.UntilAsync(await _tool.PutAsync("k", [1]));
            Assert.Null(status["upkeepProblem"]);
            await archiver.MustStopCleanlyAsync();
        }

        string restore = $"kv-node archive restore --from {_bucket.Archive} --dry-run";
        Assert.DoesNotContain("hidden", (await RunAsync(_source, restore)).MustSucceed().Output, Ordinal);
        MustFail(await RunAsync(_source, $"{restore} --to-revision 2"), "was hidden");
        (await TakeAsync("old.db")).MustSucceed();
        for (int number = 0; number < 9; number++)
            await _tool.PutAsync($"large{number}", StoreContent.Random(1 << 20));
        (await TakeAsync("new.db")).MustSucceed();
        (await RunAsync(_source, $"kv-node snapshot delete --at {_bucket.Snapshots}old.db --owner mine")).MustSucceed();
        ProgramRun newest = await RestoreAsync($"--newest-in {_bucket.Snapshots}");
        Assert.DoesNotContain("hidden", newest.MustSucceed().Errors, Ordinal);
        ProgramRun rest = await RunAsync(_source, $"kv-node snapshot list --in {_bucket.Snapshots} --after new.db");
        Assert.DoesNotContain("hidden", rest.MustSucceed().Errors, Ordinal);
    }

    [Fact]
    public async Task A_standby_can_follow_and_mark_but_neither_it_nor_a_restore_can_change_a_backup()
    {
        string id = await ArchiveAsync();
        Dictionary<string, string> login = await _bucket.LogInAsync("A standby");

        await using ArchiverProcess standby = StartStandby(login);
        await standby.UntilAsync(status => (long?)status["revision"] == 14);
        string mark = $"kv-node archive mark-replaced --from {_bucket.Archive} --cluster-id {id}";
        (await RunAsync(login, $"{mark} --dry-run && {mark} --replaced-by abc --at-revision 14")).MustSucceed();

        foreach (Dictionary<string, string> reader in new[] { login, _restore })
        {
            const string Key = "prod/demo.archive/timelines/00000001.json";
            using AmazonS3Client client = Connect(reader);
            await MustBeDeniedAsync(() => client.DeleteObjectAsync(_bucket.Name, Key));
            await MustBeDeniedAsync(
                () => client.PutObjectAsync(new() { BucketName = _bucket.Name, Key = Key, ContentBody = "other" }));
        }
    }

    [Fact]
    public async Task A_command_that_can_do_without_a_hidden_file_names_it()
    {
        await ArchiveAsync();
        using AmazonS3Client client = Connect(_source);
        await client.DeleteObjectAsync(_bucket.Name, "prod/demo.archive/timelines/00000001.json");

        string[] commands =
            ["lost-writes --after-revision 2", "history --of k", $"verify --endpoints {_tool.Endpoint}"];
        foreach (string command in commands)
        {
            ProgramRun run = await RunAsync(_restore, $"kv-node archive {command} --from {_bucket.Archive}");
            Assert.Contains("00000001.json was hidden", run.MustSucceed().Errors, Ordinal);
        }
    }

    [Fact]
    public async Task A_restore_and_a_standby_name_the_right_for_segments_that_they_may_not_read()
    {
        await ArchiveAsync();
        Dictionary<string, string> login = await _bucket.LogInAsync("A restore", unreadable: "*2.log");

        ProgramRun run = await RunAsync(login, $"kv-node archive restore --from {_bucket.Archive} --dry-run");
        await using ArchiverProcess standby = StartStandby(login);
        JsonNode status = await standby.UntilAsync(each => $"{each["problem"]}".Contains("2.log", Ordinal));

        MustFail(run, "2.log: the credentials lack s3:GetObject");
        Assert.Contains("lack s3:GetObject", $"{status["problem"]}", Ordinal);
        Assert.DoesNotMatch("damaged|missing|Gap", $"{run.Errors} {status}");
    }

    public async ValueTask InitializeAsync()
    {
        await _bucket.CreateAsync();
        _source = await _bucket.LogInAsync("The source");
        _restore = await _bucket.LogInAsync("A restore");
        _tool = await StartAsync(server);
    }

    public ValueTask DisposeAsync() => _tool.DisposeAsync();

    private static async Task MustBeDeniedAsync(Func<Task> call) =>
        Assert.Equal("AccessDenied", (await Assert.ThrowsAnyAsync<AmazonS3Exception>(call)).ErrorCode);

    private static async Task<string> ReadKeysAsync(string endpoint) =>
        Json(await NodeProgram.Ours.RunAsync("etcdctl", $"--endpoints={endpoint}", "get", "", "--prefix", "-w", "json"))
            .GetProperty("kvs").GetRawText();

    private ArchiverProcess StartArchiver(params string[] flags) =>
        new([$"--endpoints={_tool.Endpoint}", $"--to={_bucket.Archive}", .. flags], _source);

    private ArchiverProcess StartStandby(Dictionary<string, string> login) =>
        new([$"--from={_bucket.Archive}", $"--data-dir={_tool.Folder["standby"]}"], login, follows: true);

    /// <summary>Archives up to revision 14, in several segments, and returns the cluster's ID.</summary>
    private async Task<string> ArchiveAsync(params string[] flags)
    {
        await using ArchiverProcess archiver = StartArchiver(flags);
        JsonNode status = await archiver.UntilAsync(revision: 2);
        for (byte number = 1; number <= 12; number++)
        {
            long revision = await _tool.PutAsync($"key{number}", [number]);
            if (number % 4 == 0)
                await archiver.UntilAsync(revision);
        }

        await archiver.MustStopCleanlyAsync();
        return $"{status["clusterId"]}";
    }

    private Task<ProgramRun> TakeAsync(string name) => RunAsync(
        _source, $"kv-node snapshot take --endpoints {_tool.Endpoint} --to {_bucket.Snapshots}{name} --owner mine");

    private Task<ProgramRun> RestoreAsync(string flags) =>
        RunAsync(_restore, $"kv-node snapshot restore {flags} --data-dir {_tool.Folder[Path.GetRandomFileName()]}");
}
