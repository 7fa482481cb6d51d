using System.Text;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using Kvoperator;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>Tests the archive of one real member: its secrets, its keys, its end and its largest values.</summary>
public sealed class ArchiveSafetyTests : IAsyncLifetime, IDisposable
{
    private const int RequestBytes = 1536 * 1024;

    private readonly TempDirectory _folder = new();
    private readonly Dictionary<string, string> _variables = [];
    private NodeSettings? _settings;
    private NodeProcess _node = null!;
    private ClientChannel _channel = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string Url => $"file://{_folder["archive"]}";

    private string Endpoints => $"--endpoints={_node.Url}";

    [Fact]
    public async Task No_token_is_archived_and_a_feed_ends_with_its_password()
    {
        foreach (string line in "user add root:pw,user grant-role root root,auth enable".Split(','))
            await CtlAsync(line.Split(' '));
        _variables["ETCDCTL_USER"] = "root:pw";
        await using var archiver = new ArchiverProcess([Endpoints, $"--to={Url}"], _variables);
        await archiver.UntilAsync(revision: 1);
        AuthenticateResponse login = await new Auth.AuthClient(_channel)
            .AuthenticateAsync(new() { Name = "root", Password = "pw" }, cancellationToken: Token);
        await CtlAsync("put", "after-the-login", "1");
        await archiver.UntilAsync(revision: 2);
        string files = string.Concat(Directory.GetFiles(_folder["archive"], "*.log", SearchOption.AllDirectories)
            .Select(file => File.ReadAllText(file, Encoding.Latin1)));
        Assert.Contains("after-the-login", files, StringComparison.Ordinal);
        Assert.DoesNotContain(login.Token.Split('.')[0], files, StringComparison.Ordinal);

        using AsyncServerStreamingCall<LogBatch> feed = new LogFeed.LogFeedClient(_channel).Follow(
            new() { ClusterId = login.Header.ClusterId, Index = 1 }, Logins.HeadersOf(login.Token), null, Token);
        Assert.True(await feed.ResponseStream.MoveNext(Token));
        await new Auth.AuthClient(_channel).UserChangePasswordAsync(
            new() { Name = "root", Password = "new" }, Logins.HeadersOf(login.Token), null, Token);

        var ended = await Assert.ThrowsAsync<RpcException>(
            () => feed.ResponseStream.ReadAllAsync(Token).CountAsync(Token).AsTask()
                .WaitAsync(ProgramRun.TimeMax, Token));
        Assert.Equal(StatusCode.Unauthenticated, ended.StatusCode);
    }

    [Fact]
    public async Task The_largest_value_comes_in_pieces_and_is_undone_after_a_wait_for_its_deletion()
    {
        var kv = new KV.KVClient(_channel);
        var put = new PutRequest
        {
            Key = ByteString.CopyFromUtf8($"big/{new string('k', 100)}"),
            Value = ByteString.CopyFrom(new byte[RequestBytes - 134]),
        };
        string[] undo = ["undo", Endpoints, "--prefix=big/", $"--before-deletion-of={put.Key.ToStringUtf8()}"];
        await using (var first = new ArchiverProcess([Endpoints, $"--to={Url}"]))
        {
            await first.UntilAsync(revision: 1);
            await CtlAsync("put", put.Key.ToStringUtf8(), "ancient");
            await CtlAsync("del", put.Key.ToStringUtf8());
            await first.UntilAsync(revision: 3);
        }

        ResponseHeader header = (await kv.PutAsync(put, cancellationToken: Token)).Header;
        await CtlAsync("del", "big/", "--prefix");
        MustFail(await RunAsync([.. undo, "--wait=0"]), "so it may lack the last deletion");
        Task<ProgramRun> waiting = RunAsync([.. undo, "--apply=5"]);
        await using var archiver = new ArchiverProcess([Endpoints, $"--to={Url}"]);

        Assert.Contains("# done: 1 create", (await waiting).MustSucceed().Output, StringComparison.Ordinal);
        Assert.Equal(put.Value, (await kv.RangeAsync(new() { Key = put.Key }, cancellationToken: Token)).Kvs[0].Value);
        using AsyncServerStreamingCall<LogBatch> feed = new LogFeed.LogFeedClient(_channel)
            .Follow(new() { ClusterId = header.ClusterId, Index = 1, TakesPieces = true }, cancellationToken: Token);
        Assert.True(await feed.ResponseStream.MoveNext(Token));
        LogBatch piece = feed.ResponseStream.Current;
        Assert.Equal((true, 128 * 1024), (piece.IsPiece, piece.Entries.Length));
    }

    [Fact]
    public async Task A_new_key_from_a_pipe_restores_soon_after_the_recipients_change()
    {
        await using (var old = new ArchiverProcess(
            [Endpoints, $"--to={Url}", $"--recipient={await CreateKeyAsync(_folder["old"])}"]))
        {
            await old.UntilAsync(revision: 1);
            await CtlAsync("put", "a", "1");
            await old.UntilAsync(revision: 2);
        }

        string recipient = await CreateKeyAsync(_folder["new"]);
        await using var archiver =
            new ArchiverProcess([Endpoints, $"--to={Url}", $"--recipient={recipient}", "--keep-for=7d"]);
        await archiver.UntilAsync(
            _ => Directory.GetFiles(_folder["archive"], "2*.json", SearchOption.AllDirectories).Length > 1);
        await CtlAsync("put", "b", "1");

        const string Script =
            """exec "$1" archive restore --dry-run "$2" "$3" --identity <(echo AGE-PLUGIN-X-1; cat "$4")""";
        JsonNode point = JsonNode.Parse((await ProgramRun.StartAsync(
            "bash", ["-c", Script, "restore", NodeProgram.Ours.File, $"--from={Url}", Endpoints, _folder["new"]]))
            .MustSucceed().Output)!;
        Assert.Equal((3, null), ((long)point["revision"]!, point["warning"]));
    }

    [Fact]
    public async Task An_undo_refuses_a_cluster_that_has_other_writes_at_the_archived_revisions()
    {
        await using (var archiver = new ArchiverProcess([Endpoints, $"--to={Url}"]))
        {
            await archiver.UntilAsync(revision: 1);
            await CtlAsync("put", "a", "1");
            await archiver.UntilAsync(revision: 2);
        }

        await DisposeAsync();
        Directory.Delete(_folder["node"], recursive: true);
        await InitializeAsync();
        await CtlAsync("put", "b", "1");

        MustFail(await RunAsync(["undo", Endpoints, "--prefix=a", "--to-revision=2"]), "does not continue timeline 1");
    }

    [Theory]
    [InlineData("gzip -c")]
    [InlineData("pzstd -qc")]
    [InlineData("zstd -qc --long=30")]
    public async Task A_snapshot_that_another_tool_has_compressed_is_restored(string tool)
    {
        await CtlAsync("snapshot", "save", _folder["plain"]);
        (await ProgramRun.StartAsync("bash", ["-c", $"cat \"$0\" | {tool} > \"$0.packed\"", _folder["plain"]]))
            .MustSucceed();

        (await NodeProgram.Ours.RunAsync(
            "snapshot", "restore", _folder["plain.packed"], $"--data-dir={_folder["restored"]}"))
            .MustSucceed();

        (await NodeProgram.Ours.RunAsync("check", "--data-dir", _folder["restored"])).MustSucceed();
    }

    [Fact]
    public async Task A_zstd_window_that_outgrows_the_memory_is_named()
    {
        const string Script = """
            (cat "$1"; head -c 70M /dev/zero) | zstd -qc --long=27 > "$1.zst"
            DOTNET_GCHeapHardLimit=0x4000000 "$0" snapshot restore "$1.zst" --data-dir "$1.etcd"
            """;
        await CtlAsync("snapshot", "save", _folder["plain"]);

        ProgramRun run = await ProgramRun.StartAsync("bash", ["-c", Script, NodeProgram.Ours.File, _folder["plain"]]);

        Assert.Contains("does not fit the memory limit", run.Errors, StringComparison.Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        _settings ??= new NodeSettings(_folder["node"]) { Extra = ["--bcrypt-cost=4"] };
        _node = await NodeProcess.StartAsync(NodeProgram.Ours, _settings);
        _channel = new ClientChannel($"{_node.Url}");
    }

    public ValueTask DisposeAsync()
    {
        _channel.Dispose();
        return _node.DisposeAsync();
    }

    public void Dispose() => _folder.Dispose();

    private async Task CtlAsync(params string[] words) =>
        (await ProgramRun.StartAsync(NodeProgram.Ours.File, ["etcdctl", Endpoints, .. words], "", _variables))
            .MustSucceed();

    private Task<ProgramRun> RunAsync(string[] arguments) =>
        ProgramRun.StartAsync(NodeProgram.Ours.File, ["archive", .. arguments, $"--from={Url}"]);
}
