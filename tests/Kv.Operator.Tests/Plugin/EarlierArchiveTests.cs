using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Plugin.Commands;
using Kv.Plugin.Kube;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs the commands that read an archive on the cluster west, which has taken over from the cluster east.
/// </summary>
public sealed class EarlierArchiveTests : IDisposable
{
    private const string Script = """
        n=$(cat count)
        case "$*" in
        create*)
            cat > created
            if grep -q KvCluster created; then mv created copy; echo '{}'; exit; fi
            n=$((n + 1)); echo $n > count; mv created job$n; echo '{"metadata":{"name":"j"}}';;
        logs*) cat log$n;;
        delete*) ;;
        *job-name=*) cat pods$n;;
        *archiver=*) cat archiver;;
        */copy*) test -f copy && echo '{"status":{"conditions":[{"type":"Ready","status":"True"}]}}';;
        */west*) cat cluster;;
        *) exit 1;;
        esac
        """;

    private const string Promoted = """
        { "metadata": { "name": "west", "namespace": "prod" },
          "spec": { "archive": { "destination": { "s3": { "bucket": "new" } } },
            "standby": { "cluster": "east", "namespace": "far", "identitySecret": "east-key",
              "destination": { "s3": { "bucket": "old" }, "encryption": {} } } },
          "status": { "clusterId": "b2", "conditions": [{ "type": "Available", "status": "True" }],
            "archive": { "timeline": 1, "from": "2026-01-31T12:00:00Z", "fromRevision": 10,
              "takenOverFrom": { "clusterId": "e1", "archive": "s3://recorded/east.archive/", "revision": 9 } } } }
        """;

    private const string OldUrl = "s3://old/far/east.archive/";
    private const string Undo = "undo west --prefix=/ --before-deletion-of=/a --yes";
    private const string Listed = """{"comparedRevision":12,"written":false,"counts":{"create":1}}""";
    private const string NoDeletion = "the archive has no deletion of the key '/a'";

    private readonly ScriptedKubectl _kubectl = new(Script);

    public EarlierArchiveTests()
    {
        _kubectl.Write("count", "0");
        _kubectl.Write("cluster", Promoted);
        _kubectl.Write("archiver", """
            {"items":[{"metadata":{"labels":{}},"spec":{"containers":[{"name":"archiver",
                "args":["archive","run","--endpoints=e","--cluster-id=b2","--to=s3://new/","--s3-region=own"]}]}}]}
            """);
    }

    [Fact]
    public async Task An_undo_lists_and_writes_from_the_old_archive_if_its_own_lacks_the_moment()
    {
        Fail(1, "too old", "NotInArchive");
        Finish(2, Listed);
        Finish(3, Listed);

        (int code, string output, string error) = await _kubectl.RunPluginAsync(Undo);

        Assert.True(code == 0, error);
        Assert.Matches($"(?s){OldUrl}.*may not be the last.*The undo is done", output);
        Assert.Null(VariableOf(1, EarlierCluster.Variable));
        Assert.All([2, 3], (int job) =>
        {
            Assert.Matches($"^archive undo --from={OldUrl} --endpoints=e --cluster-id=b2 --prefix", ArgumentsOf(job));
            Assert.Equal("e1/9", VariableOf(job, EarlierCluster.Variable).Text("value"));
            Assert.Equal("east-key", VariableOf(job, "AGE_IDENTITY").Text("valueFrom.secretKeyRef.name"));
        });
        Assert.EndsWith("--apply=12", ArgumentsOf(3), Ordinal);
    }

    [Theory]
    [InlineData("access denied", null, $"{OldUrl} .*access denied. Check .*spec.standby")]
    [InlineData("too old", "NotInArchive", $"neither in .* nor in .*{OldUrl}")]
    public async Task A_failure_in_the_old_archive_names_that_archive(string cause, string? reason, string expected)
    {
        Fail(1, "too old", "NotInArchive");
        Fail(2, cause, reason);

        Assert.Matches(expected, (await _kubectl.RunPluginAsync(Undo)).Error);
    }

    [Theory]
    [InlineData("the bucket is down", "has written nothing: the bucket is down")]
    [InlineData("no timeline has the target, which is after the end of the archive", "has written nothing")]
    public async Task No_second_job_runs_if_it_could_not_help(string cause, string expected)
    {
        Fail(1, cause, reason: null);

        Assert.Matches(expected, (await _kubectl.RunPluginAsync(Undo)).Error);
        Assert.False(_kubectl.Has("job2"));
    }

    [Fact]
    public async Task The_old_archive_is_read_although_the_status_does_not_record_the_promotion()
    {
        Change(cluster => cluster.RemoveAt("status.archive.takenOverFrom"));
        Fail(1, NoDeletion, "NotInArchive");
        Finish(2, Listed);
        Finish(3, Listed);

        Assert.Equal(0, (await _kubectl.RunPluginAsync($"{Undo} --timeline=1")).Code);
        Assert.Equal("/", VariableOf(3, EarlierCluster.Variable).Text("value"));
    }

    [Fact]
    public async Task An_archive_that_only_the_status_names_is_not_read()
    {
        Change(cluster => cluster.RemoveAt("spec.standby"));
        Fail(1, "too old", "NotInArchive");

        Assert.Matches("s3://recorded/.*spec.standby again", (await _kubectl.RunPluginAsync(Undo)).Error);
        Assert.False(_kubectl.Has("job2"));
    }

    [Fact]
    public async Task The_history_has_the_newest_changes_of_both_archives_in_order()
    {
        Finish(1, ChangesAt(2, 4, 11));
        Finish(2, ChangesAt(7, 8));

        (_, string output, string error) = await _kubectl.RunPluginAsync("history west --of=/a --limit=4 --json");

        Assert.Equal([4, 7, 8, 11], JsonNode.Parse(output).Items("").Select(each => (int)each["revision"]!));
        Assert.Contains("1 more changes are not listed", error, Ordinal);
        Assert.StartsWith($"archive history --from={OldUrl} --of=/a", ArgumentsOf(2), Ordinal);
    }

    [Theory]
    [InlineData("--limit=1")]
    [InlineData("--since=2026-01-31T12:00:00Z")]
    public async Task The_history_leaves_the_old_archive_alone_if_that_cannot_add_a_change(string flag)
    {
        Finish(1, ChangesAt(11));

        Assert.Equal(0, (await _kubectl.RunPluginAsync($"history west --of=/a {flag}")).Code);
        Assert.False(_kubectl.Has("job2"));
    }

    [Fact]
    public async Task The_history_is_shown_as_far_as_it_can_be_read()
    {
        Finish(1, ChangesAt(11));
        Fail(2, "access denied", reason: null);

        (int code, string output, string error) = await _kubectl.RunPluginAsync("history west --of=/a");

        Assert.Equal(1, code);
        Assert.Matches($"incomplete.*{OldUrl}.*access denied", error);
        AssertIsAccepted("--timeline=1 --to=10", output);
    }

    [Theory]
    [InlineData("history west --of=/a --limit=1", @"\n    kubectl kv undo west --prefix=/a '--match=\^/a\$'\n")]
    [InlineData("history west --prefix=/a --limit=1", "\n    kubectl kv undo west --prefix=/a\n")]
    [InlineData("history west --of=/a --limit=1 -o yaml", "^- time: .*\n  timeline: 2\n  key: \"a\\\\u001bb\"\n$")]
    [InlineData("lost-writes west -o yaml", "^- time: ")]
    public async Task Neither_a_change_nor_a_note_of_a_Job_can_control_the_terminal(string command, string shown)
    {
        Finish(1, "A note\e[2J.\n" + """[{"time":"2026-01-31T11:00:00Z","timeline":2,"key":"a\u001bb"}]""");
        Finish(2, "[]");

        (_, string output, string error) = await _kubectl.RunPluginAsync(command);

        Assert.Matches(shown, output);
        Assert.Contains("A note [2J.", error, Ordinal);
        Assert.DoesNotContain('\e', output);
    }

    [Fact]
    public async Task Lost_writes_that_cannot_be_listed_fail_and_lead_on_to_the_later_lives()
    {
        const string Advice = "To list them, pass --cluster-id=a2 --after-revision=7.";
        Finish(1, $"{Advice}\n[]\nError: the writes of the cluster a cannot be listed without its log", 1);

        (int code, _, string error) = await _kubectl.RunPluginAsync("lost-writes west -o json");

        Assert.Equal(1, code);
        Assert.Contains(Advice, error, Ordinal);
    }

    [Theory]
    [InlineData("Error: only a note", 0, 0, "only a note")]
    [InlineData("The archive is damaged.", 1, 1, "is damaged")]
    [InlineData("", 137, 1, "exit code 137, so the list may be incomplete")]
    [InlineData("", null, 1, "without an exit code, so the list may be incomplete")]
    public async Task The_exit_code_of_the_Job_decides_whether_a_list_is_complete(
        string note, int? codeOfJob, int expected, string shown)
    {
        Finish(1, $"[]\n{note}", codeOfJob);

        (int code, _, string error) = await _kubectl.RunPluginAsync("lost-writes west -o json");

        Assert.Equal(expected, code);
        Assert.Contains(shown, error, Ordinal);
    }

    [Fact]
    public async Task The_lost_writes_have_flags_of_the_plugin()
    {
        const string Row =
            "│ 2026-01-31T11:00:00Z │ 1 │ 11 │ - │ create │ │/--to-revision=1 │ 5 │ --timeline=1 --to-revision=10 │";
        Finish(1, Row);

        (_, string output, _) = await _kubectl.RunPluginAsync("lost-writes west");

        AssertIsAccepted("--timeline=1 --to=10", output);
        Assert.Contains("/--to-revision=1 ", output, Ordinal);
        Assert.Equal(Row.Length, output.TrimEnd().Length);
    }

    [Theory]
    [InlineData("--to=latest")]
    [InlineData("--to=10")]
    [InlineData("--to=2026-01-31T12:00:00Z")]
    public async Task A_copy_of_a_moment_that_the_status_shows_needs_no_job(string moment)
    {
        Assert.Equal(0, (await _kubectl.RunPluginAsync($"restore west --into=copy {moment}")).Code);

        JsonNode copy = _kubectl.ReadJson("copy");
        Assert.Null(copy.At("spec.standby"));
        Assert.Equal("new", copy.Text("spec.bootstrap.fromSnapshot.archive.destination.s3.bucket"));
        Assert.False(_kubectl.Has("job1"));
    }

    [Theory]
    [InlineData("--to=5", 1)]
    [InlineData("--before-deletion-of=/a", 2)]
    public async Task A_copy_of_an_older_moment_starts_from_the_old_sources_timeline(string moment, int jobs)
    {
        Fail(1, "too old", "NotInArchive");
        Finish(jobs, """{"timeline":3,"revision":5}""");

        (int code, _, string error) = await _kubectl.RunPluginAsync($"restore west --into=copy {moment}");

        Assert.True(code == 0, error);
        Assert.StartsWith($"archive restore --from={OldUrl} --dry-run", ArgumentsOf(jobs), Ordinal);
        JsonNode? source = _kubectl.ReadJson("copy").At("spec.bootstrap.fromSnapshot");
        string[] fields = ["destination.s3.bucket", "namespace", "cluster", "timeline", "revision", "beforeDeletionOf"];
        Assert.Equal(["old", "far", "east", "3", "5", ""], fields.Select(field => source.Text($"archive.{field}")));
        Assert.Equal("east-key", source.Text("identitySecret"));
    }

    [Fact]
    public async Task No_copy_is_created_of_a_time_after_the_promotion_that_the_own_archive_lacks()
    {
        Fail(1, "the cluster had already been promoted at that time, but no timeline has that moment", "Other");

        (_, _, string error) = await _kubectl.RunPluginAsync("restore west --into=copy --to=2026-01-31T11:00:00Z");

        Assert.Contains("already been promoted", error, Ordinal);
        Assert.Contains("--from=s3://new/", ArgumentsOf(1), Ordinal);
        Assert.False(_kubectl.Has("job2") || _kubectl.Has("copy"));
    }

    [Fact]
    public async Task A_copy_shows_the_warning_of_the_old_archive()
    {
        Fail(1, "too old", "NotInArchive");
        Finish(2, """{"timeline":3,"revision":5,"warning":"This moment has writes that it never had."}""");

        (int code, string output, string error) =
            await _kubectl.RunPluginAsync("restore west --into=copy --to=2026-01-31T11:00:00Z");

        Assert.True(code == 0, error);
        Assert.Contains("Warning: This moment has writes that it never had.", output, Ordinal);
    }

    [Fact]
    public async Task The_search_for_a_copys_moment_names_the_cluster_during_an_outage()
    {
        Change(cluster => cluster.RemoveAt("status.conditions"));
        Finish(1, """{"timeline":1,"revision":11}""");

        Assert.Equal(0, (await _kubectl.RunPluginAsync("restore west --into=copy --before-deletion-of=/a")).Code);

        Assert.DoesNotContain("--endpoints", ArgumentsOf(1), Ordinal);
        Assert.Contains("--cluster-id=b2", ArgumentsOf(1), Ordinal);
    }

    [Fact]
    public async Task No_copy_is_created_if_the_old_archive_cannot_be_read()
    {
        Fail(1, "access denied", reason: null);

        Assert.Contains(OldUrl, (await _kubectl.RunPluginAsync("restore west --into=copy --to=5")).Error, Ordinal);
        Assert.False(_kubectl.Has("copy"));
    }

    public void Dispose() => _kubectl.Dispose();

    private static void AssertIsAccepted(string flags, string output)
    {
        Assert.Contains(flags, output, Ordinal);
        Assert.Empty(new CommandTree(default).Parse($"undo west --prefix=/ {flags}".Split(' ')).Errors);
        Assert.Empty(new CommandTree(default).Parse($"restore west {flags}".Split(' ')).Errors);
    }

    /// <summary>Builds a Job's list of changes, in which each revision was written in the minute of its number.
    /// </summary>
    private static string ChangesAt(params int[] revisions)
    {
        IEnumerable<string> changes = revisions.Select(each => $$"""
            {"time":"2026-01-31T11:{{each:00}}:00Z","timeline":1,"revision":{{each}},"revisionBefore":{{each - 1}}}
            """);
        return $"[{string.Join(',', changes)}]";
    }

    private void Change(Action<JsonNode> change)
    {
        JsonNode cluster = _kubectl.ReadJson("cluster");
        change(cluster);
        _kubectl.Write("cluster", cluster.ToJsonString());
    }

    private void Finish(int job, string log, int? exitCode = 0)
    {
        JsonObject container = exitCode is null ? [] : JsonPaths.Nest("state.terminated.exitCode", exitCode);
        container["name"] = "archiver";
        string phase = exitCode == 0 ? "Succeeded" : "Failed";
        _kubectl.Write(
            $"pods{job}", $$"""{"items":[{"status":{"phase":"{{phase}}","containerStatuses":[{{container}}] } }]}""");
        _kubectl.Write($"log{job}", log);
    }

    private void Fail(int job, string error, string? reason)
    {
        string message = new JsonObject { ["error"] = error, ["reason"] = reason }.ToJsonString();
        JsonObject container = JsonPaths.Nest("state.terminated.message", message);
        container["name"] = "archiver";
        _kubectl.Write(
            $"pods{job}", $$"""{"items":[{"status":{"phase":"Failed","containerStatuses":[{{container}}] } }]}""");
        _kubectl.Write($"log{job}", $"Error: {error}");
    }

    private JsonNode ContainerOf(int job) => _kubectl.ReadJson($"job{job}").Items("spec.template.spec.containers")[0];

    private string ArgumentsOf(int job) => Regex.Replace(
        string.Join(' ', ContainerOf(job).Items("args").Select(each => each.Text())), $@" {EncryptedLog.Flag} \S+", "");

    private JsonNode? VariableOf(int job, string name) =>
        Array.Find(ContainerOf(job).Items("env"), each => each.Text("name") == name);
}
