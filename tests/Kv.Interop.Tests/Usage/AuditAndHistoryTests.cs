using System.Text.Json.Nodes;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Usage;

/// <summary>Uses a member with etcdctl and the JSON API, and reads who did what.</summary>
public sealed class AuditAndHistoryTests : IDisposable
{
    private readonly TempDirectory _folder = new();
    private readonly Dictionary<string, string> _variables = [];
    private Uri? _url;

    [Fact]
    public async Task The_audit_log_has_writes_refusals_logins_and_chosen_reads()
    {
        await using NodeProcess node =
            await StartAsync($"--audit-log-output={_folder["audit"]}", "--audit-log-read-prefixes=/secret/");
        await MustAsync("put /a/1 v", "get /a/1", "get --prefix /", $"snapshot save {_folder["db"]}", "member list");
        await CtlAsync("txn", "mod(\"/a/1\") = \"0\"\n\nput /a/then v\n\ndel /a/else\n\n");
        await CtlAsync("get /a/1 --user=root:wrong");
        await CtlAsync("watch /b --user=guest:pw");
        using var http = new HttpClient();
        using var binary = new StringContent("""{"key":"/woi","value":"dg=="}""");
        await http.PostAsync(new Uri(node.Url, "/v3/kv/put"), binary, TestContext.Current.CancellationToken);
        await node.StopAsync();

        string[] lines =
        [
            .. (await File.ReadAllLinesAsync(_folder["audit"], TestContext.Current.CancellationToken))
                .Select(each => JsonNode.Parse(each)!)
                .SkipWhile(each => $"{each["method"]}" != "Auth.AuthEnable").Skip(1)
                .Where(each => ($"{each["method"]}", $"{each["result"]}") != ("Auth.Authenticate", "ok"))
                .Select(Describe),
        ];
        Assert.Equal(
            [
                "root KV.Put ok 2 put /a/1",
                "root KV.Range ok get / 0",
                "root Maintenance.Snapshot started",
                "root KV.Txn ok 2 false delete /a/else",
                "Auth.Authenticate refused root",
                "guest Watch.Watch refused /b",
                "KV.Put refused put \\xff\\n\\\"",
            ],
            lines);
    }

    [Fact]
    public async Task Padding_hides_no_write_and_a_stranger_learns_nothing_of_a_quota()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        await File.WriteAllTextAsync(_folder["quotas"], "- { prefix: /full/, size: 1k }", token);
        await using NodeProcess node = await StartAsync(
            $"--audit-log-output={_folder["audit"]}",
            "--audit-log-read-prefixes=/secret/",
            $"--prefix-quotas-file={_folder["quotas"]}");
        string padding = string.Concat(Enumerable.Repeat($"get {new string('p', 1000)}\n", 100));
        (await CtlAsync("txn", $"\n{padding}get /secret/1\nput /full/1 {new string('v', 1000)}\n\n\n")).MustSucceed();

        Assert.Contains("space exceeded", (await CtlAsync("put /full/2 v")).Errors, StringComparison.Ordinal);
        Assert.Contains(
            "permission denied", (await CtlAsync("put /full/2 v --user=guest:pw")).Errors, StringComparison.Ordinal);
        await node.StopAsync();
        Assert.Contains(
            """{"op":"get","key":"/secret/1"},{"op":"put","key":"/full/1"}],"moreOps":""",
            await File.ReadAllTextAsync(_folder["audit"], token),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task The_history_names_users_and_expiries_after_a_compaction_and_leads_to_an_undo()
    {
        await using NodeProcess node = await StartAsync();
        string[] source = [$"--from=file://{_folder["archive"]}", $"--endpoints={node.Url}"];
        await using var archiver = new ArchiverProcess([source[1], $"--to=file://{_folder["archive"]}"], _variables);
        await archiver.UntilAsync(revision: 1);
        await MustAsync("put /a/1 old", "put /a/1 newer", "put /b/1 v", "del --prefix /a/");
        await MustAsync($"put /a/2 v --lease={await GrantAsync(600)}");
        await MustAsync($"lease revoke {(await MustAsync("lease list")).Split('\n')[1]}");
        await MustAsync($"put /a/3 v --lease={await GrantAsync(8)}");
        await archiver.UntilAsync(revision: 9);
        await MustAsync("compaction 9");

        JsonArray changes =
            JsonNode.Parse((await ArchiveAsync(["history", .. source, "--prefix=/a/", "-w=json"])).Output)!.AsArray();
        ProgramRun last = await ArchiveAsync(["history", .. source, "--of=/a/1", "--limit=1", "--since=1h"]);
        string[] moment = last.Output.Trim().Split(", ")[^1].Split(' ');
        await ArchiveAsync(["undo", .. source, "--prefix=/a/", "--apply=9", .. moment]);

        Assert.Equal(
            [
                "2 root create /a/1 3", "3 root update /a/1 5", "5 root delete /a/1 0", "6 root create /a/2 1",
                "7 root lease-revoked /a/2 0", "8 root create /a/3 1", "9  lease-expired /a/3 0",
            ],
            changes.Select(each =>
                $"{each!["revision"]} {each["user"]} {each["operation"]} {each["key"]} {each["valueBytes"]}"));
        Assert.Contains("2 earlier changes are not listed", last.Errors, StringComparison.Ordinal);
        Assert.Equal("/a/1\nnewer", await MustAsync("get /a/1"));

        await archiver.StopAsync();
        File.Delete(Directory.GetFiles(_folder["archive"], "*", SearchOption.AllDirectories)
            .Where(each => each.Contains("/log/", StringComparison.Ordinal))
            .Order(StringComparer.Ordinal).ElementAt(1));
        ProgramRun damaged =
            await ProgramRun.StartAsync(NodeProgram.Ours.File, ["archive", "history", source[0], "--prefix=/a/"]);
        Assert.Contains("were not searched", damaged.Errors, StringComparison.Ordinal);
        Assert.Equal(1, damaged.ExitCode);
    }

    public void Dispose() => _folder.Dispose();

    private static string Describe(JsonNode line) => string.Join(' ', Of(
            line, "user", "method", "result", "revision", "succeeded", "name", "key")
        .Concat((line["ops"]?.AsArray() ?? []).SelectMany(each => Of(each!, "op", "key", "end"))));

    private static IEnumerable<JsonNode> Of(JsonNode line, params string[] fields) =>
        fields.Select(each => line[each]).OfType<JsonNode>();

    private async Task<NodeProcess> StartAsync(params string[] flags)
    {
        NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, new NodeSettings(_folder["node"]) { Extra = ["--bcrypt-cost=4", .. flags] });
        _url = node.Url;
        await MustAsync("user add root:pw", "user add guest:pw", "user grant-role root root", "auth enable");
        _variables["ETCDCTL_USER"] = "root:pw";
        return node;
    }

    private async Task<string> GrantAsync(int seconds) => (await MustAsync($"lease grant {seconds}")).Split(' ')[1];

    private async Task<string> MustAsync(params string[] lines)
    {
        string output = "";
        foreach (string line in lines)
            output = (await CtlAsync(line)).MustSucceed().Output.Trim();
        return output;
    }

    private Task<ProgramRun> CtlAsync(string line, string input = "") => ProgramRun.StartAsync(
        NodeProgram.Ours.File,
        ["etcdctl", $"--endpoints={_url}", .. line.Split(' ')],
        input,
        line.Contains("--user", StringComparison.Ordinal) ? null : _variables);

    private async Task<ProgramRun> ArchiveAsync(string[] arguments) =>
        (await ProgramRun.StartAsync(NodeProgram.Ours.File, ["archive", .. arguments], "", _variables)).MustSucceed();
}
