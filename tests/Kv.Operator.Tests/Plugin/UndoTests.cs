using System.Diagnostics;
using System.Globalization;
using System.IO.Pipelines;
using System.Text.Json.Nodes;
using Kv.Operator.Tests.Programs;
using Kv.Plugin.Commands;
using Kv.Plugin.Kube;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Plugin;

/// <summary>Runs the plugin with a script in place of kubectl. The script answers from files.</summary>
public sealed class UndoTests : IDisposable
{
    private const string Script = """
        #!/bin/sh
        cd "$(dirname "$0")"
        case "$*" in
        create*)
            n=$(($(cat count) + 1)); echo $n > count; cat > job$n
            echo '{"metadata":{"name":"j'$n'"}}';;
        logs*) cat log$(cat count);;
        delete*) touch deleted$(cat count);;
        *limitranges*) cat ranges;;
        *events*) echo '{"items":[{"count":3,"message":"pods j is forbidden: exceeded quota"}]}';;
        *job-name=*) cat pods$(cat count) || echo '{"items":[]}';;
        *archiver=*) cat archiver;;
        *job/*) echo '{"status":{"active":1}}';;
        *) echo '{"metadata":{"name":"demo"},"spec":{"archive":{},"podMetadata":{"annotations":{"mesh":"off"}}},
            "status":{"members":[{"dbSize":'$(cat size)'}]}}';;
        esac
        """;

    private const string Point = """{"timeline":1,"revision":2,"time":"2026-01-31T12:00:00.5Z"}""";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    private readonly TempDirectory _folder = new();

    public UndoTests()
    {
        Write("kubectl", Script);
        File.SetUnixFileMode(_folder["kubectl"], UnixFileMode.UserRead | UnixFileMode.UserExecute);
        Write("count", "0");
        Write("size", "20480");
        Write("ranges", """{"items":[{"spec":{"limits":[{"max":{"memory":"2G"}},{"max":{"memory":"768Mi"}}]}}]}""");
        Write("archiver", """
            {"items":[{"metadata":{"labels":{}},"spec":{"containers":[
                {"name":"archiver","args":["archive","run"],"resources":{"limits":{"memory":"256Mi"}}}]}}]}
            """);
    }

    [Fact]
    public async Task The_keys_are_listed_once()
    {
        Finish(1, $$"""{"point":{{Point}}}""" + "\n" + """
            {"action":"create","key":"/a"}
            {"action":"update","key":"/b"}
            {"comparedRevision":60000000000009,"written":false,"counts":{"create":1,"update":1}}
            """);
        Finish(2, """
            {"action":"create","key":"/a"}
            {"action":"conflict","key":"/b"}
            {"comparedRevision":60000000000009,"written":true,"counts":{"create":1,"conflict":1}}
            """);

        (int code, string output, _) = await UndoAsync();

        Assert.Equal(
            """
            Replaying the archive in a Job. The cluster does not change yet.
            Compared with revision 2 of timeline 1, as of 2026-01-31T12:00:00Z:
            create "/a"
            update "/b"
            To do: 1 create, 1 update
            The present values of the keys marked update or delete will be lost.
            conflict "/b"
            The undo is done: 1 create, 1 conflict
            """,
            output.TrimEnd());
        Assert.Equal((3, "768Mi"), (code, ContainerOf(2).Text("resources.limits.memory")));
        Assert.Equal("--apply=60000000000009", ContainerOf(2).Items("args")[^1].Text());
        Assert.Equal("KV_UNDO_OUTPUT", ContainerOf(2).Items("env")[0].Text("name"));
    }

    [Fact]
    public async Task An_image_that_cannot_encrypt_its_output_is_named_as_the_obstacle()
    {
        Finish(1, $"Error: unknown flag: {EncryptedLog.Flag}");

        (int code, _, string error) = await UndoAsync();

        Assert.Equal((1, EncryptedLog.Flag), (code, ContainerOf(1).Items("args")[2].Text()));
        Assert.EndsWith("Upgrade the cluster to release 11.0.0 or later\n", error, Ordinal);
    }

    [Fact]
    public async Task A_refused_pod_is_tried_with_the_archivers_limit_and_then_the_obstacle_is_named()
    {
        (int code, _, string error) = await UndoAsync();

        Assert.EndsWith("has written nothing: pods j is forbidden: exceeded quota\n", error, Ordinal);
        Assert.Equal((1, "256Mi"), (code, ContainerOf(2).Text("resources.limits.memory")));
        Assert.True(File.Exists(_folder["deleted1"]) && File.Exists(_folder["deleted2"]));
    }

    [Fact]
    public async Task The_job_for_a_large_database_asks_for_memory_and_scratch_space_and_settles_for_less()
    {
        Write("size", $"{4L << 30}");
        Write("ranges", "{}");

        await UndoAsync();

        Assert.Equal(
            [("5376Mi", "5376Mi"), ("1024Mi", ""), ("256Mi", "")],
            Enumerable.Range(1, 3).Select(job => ContainerOf(job).At("resources"))
                .Select(each => (each.Text("limits.memory"), each.Text("requests.ephemeral-storage"))));
    }

    [Fact]
    public async Task An_evicted_job_is_repeated_unless_it_may_have_written()
    {
        const string Evicted = """{"items":[{"status":{"phase":"Failed","reason":"Evicted"}}]}""";
        Write("pods1", Evicted);
        Finish(2, """{"comparedRevision":9,"written":false,"counts":{"create":1}}""");
        Write("pods3", Evicted);

        (_, _, string error) = await UndoAsync();

        Assert.Contains("perhaps after it wrote some keys: its pod was evicted", error, Ordinal);
        Assert.False(File.Exists(_folder["job4"]));
    }

    [Fact]
    public async Task A_job_has_the_annotations_of_the_spec_and_ends_although_a_sidecar_runs()
    {
        Finish(1, """{"comparedRevision":9,"written":false,"counts":{}}""");
        Write("pods1", """
            {"items":[{"status":{"phase":"Running","containerStatuses":[
                {"name":"proxy","state":{"running":{}}},{"name":"archiver","state":{"terminated":{"exitCode":0}}}]}}]}
            """);

        (int code, _, string error) = await UndoAsync();

        Assert.True(code == 0, error);
        var job = JsonNode.Parse(File.ReadAllText(_folder["job1"]));
        Assert.Equal("off", job.Text("spec.template.metadata.annotations.mesh"));
    }

    [Fact]
    public async Task A_missing_key_is_explained_without_a_flag_of_the_node()
    {
        Finish(1, "Error: base is encrypted; give the private key with --identity");

        (_, string output, string error) = await UndoAsync();

        Assert.Contains("Create the Secret demo-backup-identity", error, Ordinal);
        Assert.DoesNotContain("--identity", output + error, Ordinal);
    }

    [Fact]
    public async Task A_login_prompt_is_shown_while_kubectl_waits_and_its_errors_are_kept()
    {
        var shown = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        var pipe = new Pipe();
        using var error = new StreamReader(pipe.Reader.AsStream());
        CancellationToken token = TestContext.Current.CancellationToken;
        Task<string> kept = new LoginPrompts(shown.SetResult).ReadAsync(error, token);

        await pipe.Writer.WriteAsync("error: no\nEnter the code ABCD: "u8.ToArray(), token);

        Assert.Equal("Enter the code ABCD: ", await shown.Task.WaitAsync(WaitTimeout, token));
        await pipe.Writer.CompleteAsync();
        Assert.Equal("error: no\n", await kept);
    }

    [Fact]
    public async Task A_namespace_needs_no_moment_and_an_object_that_vanishes_is_reported()
    {
        Finish(1, """
            {"kind":"secrets","objects":{"create":1},"text":"  secrets  1 create"}
            {"comparedRevision":9,"written":false,"counts":{"create":1}}
            """);
        Finish(2, """
            {"object":"secrets/a","fate":"vanished","text":"vanished secrets/a"}
            {"comparedRevision":9,"written":true,"counts":{"vanished":1}}
            """);

        (int code, string output, _) = await UndoAsync("--kubernetes-namespace=shop");

        Assert.Contains("  secrets  1 create\nTo do: 1 create\nvanished secrets/a\n", output, Ordinal);
        Assert.Equal(3, code);
        Assert.Equal(
            ["--kubernetes-namespace=shop", "--verbose=False", "--apply=9"],
            ContainerOf(2).Items("args").Select(each => each.Text()).TakeLast(3));
    }

    [Theory]
    [InlineData("--to=2", "--prefix or --kubernetes-namespace")]
    [InlineData("--prefix=/", "name a time or a revision")]
    [InlineData("--kubernetes-namespace=shop --to=latest", "name a time or a revision")]
    [InlineData("--kubernetes-namespace=shop --delete-new", "neither --match nor --delete-new")]
    public async Task Flags_that_do_not_fit_together_start_no_Job(string flags, string cause)
    {
        (int code, _, string error) = await UndoAsync(flags);

        Assert.Contains(cause, error, Ordinal);
        Assert.Equal((1, false), (code, File.Exists(_folder["job1"])));
    }

    [Fact]
    public void An_age_names_a_time_in_the_past()
    {
        static ArchiveMoment Read(string to) =>
            ArchiveMoment.Read(new Invocation(UndoCommand.It.Command.Parse(["demo", $"--to={to}"]), default))!;
        DateTimeOffset before = DateTimeOffset.UtcNow.AddSeconds(-1);

        var time = DateTimeOffset.Parse(Read("1h10m").Time!, CultureInfo.InvariantCulture);

        Assert.InRange(time.AddMinutes(70), before, DateTimeOffset.UtcNow);
        Assert.Equal(10, Read("10").Revision);
        Assert.All(["0", "-10m", "m"], (string to) => Assert.Throws<PluginException>(() => Read(to)));
    }

    public void Dispose() => _folder.Dispose();

    private void Write(string name, string text) => File.WriteAllText(_folder[name], text);

    private void Finish(int job, string log)
    {
        Write($"pods{job}", """{"items":[{"status":{"phase":"Succeeded"}}]}""");
        Write($"log{job}", log);
    }

    private JsonNode ContainerOf(int job) =>
        JsonNode.Parse(File.ReadAllText(_folder[$"job{job}"])).Items("spec.template.spec.containers")[0];

    private Task<(int Code, string Output, string Error)> UndoAsync(string flags = "--prefix=/ --to=2")
    {
        var start = new ProcessStartInfo(
            Path.Combine(AppContext.BaseDirectory, "kubectl-kv"), ["undo", "demo", .. flags.Split(' '), "--yes"]);
        start.Environment["PATH"] = $"{_folder.Path}:{Environment.GetEnvironmentVariable("PATH")}";
        start.Environment.Remove("COLUMNS");
        return Tool.TryAsync(start, WaitTimeout);
    }
}
