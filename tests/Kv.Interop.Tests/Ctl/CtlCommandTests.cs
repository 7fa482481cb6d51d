using Grpc.Core;
using Kv.Ctl.Commands;
using Kv.Ctl.Connections;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Sessions;
using Kv.Testing;
using static Kv.Interop.Tests.Ctl.CtlRun;

namespace Kv.Interop.Tests.Ctl;

/// <summary>The commands of our etcdctl that a scripted session cannot compare with etcdctl 3.5.</summary>
public sealed class CtlCommandTests : IAsyncLifetime
{
    private readonly TempDirectory _folder = new();
    private NodeProcess _node = null!;

    private string Endpoint => _node.Endpoint;

    public async ValueTask InitializeAsync() =>
        _node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(_folder["m1"]));

    [Fact]
    public async Task A_lock_excludes_the_real_etcdctl_and_is_released_by_a_signal()
    {
        using RunningCommand first = Launch(LinkIn(_folder.Path), "lock", "l", "--ttl=600");
        await first.WaitForLineAsync("l/");
        using RunningCommand real = Launch(EtcdRelease.V35.Etcdctl, "lock", "l", "--ttl=600");
        await WaitForWatchersAsync(1);
        using CtlRun third = Begin(Endpoint, "lock l --ttl=600");
        await WaitForWatchersAsync(2);

        await ProgramRun.StartAsync("/bin/kill", ["-TERM", $"{first.Id}"]);
        await real.WaitForLineAsync("l/");
        Assert.Equal("", third.Output);
        await real.InterruptAsync();
        await third.WaitForAsync("l/");
        (await third.InterruptAsync()).MustSucceed();
        Assert.Equal("", await AskAsync(Endpoint, "get l/ --prefix"));
    }

    [Fact]
    public async Task A_lease_is_renewed_until_it_is_revoked()
    {
        using CtlRun holder = Begin(Endpoint, "lock l --ttl=15");
        await holder.WaitForAsync("\n");
        string lease = holder.Output.Trim()["l/".Length..].PadLeft(16, '0');
        using CtlRun renewal = Begin(Endpoint, $"lease keep-alive {lease}");
        await renewal.WaitForAsync($"TTL(15)\nlease {lease} keepalived with TTL(15)\n");
        string comparison = $"lease(\"{holder.Output.Trim()}\") = \"{lease}\"\n\n\n\n";
        Assert.Equal("SUCCESS\n", (await TryAsync(Endpoint, "txn", comparison)).Output);

        await AskAsync(Endpoint, $"lease revoke {lease}");
        Assert.EndsWith($"lease {lease} expired or revoked.\n", (await renewal.Ended).MustSucceed().Output);
        Assert.Equal((1, "Error: session expired\n"), ((await holder.Ended).ExitCode, (await holder.Ended).Errors));
    }

    [Fact]
    public async Task An_observer_sees_each_leader_of_an_election()
    {
        using CtlRun observer = Begin(Endpoint, "elect -l e");
        await WaitForWatchersAsync(1);
        using CtlRun first = Begin(Endpoint, "elect e one");
        await first.WaitForAsync("one\n");
        using CtlRun second = Begin(Endpoint, "elect e two");
        await WaitForWatchersAsync(2);
        Assert.Equal("", second.Output);

        (await first.InterruptAsync()).MustSucceed();
        await Task.WhenAll(second.WaitForAsync("two\n"), observer.WaitForAsync("two\n"));
        Assert.Equal(first.Output + second.Output, (await observer.InterruptAsync()).MustSucceed().Output);
    }

    [Fact]
    public async Task A_mirror_copies_several_pages_and_then_the_changes()
    {
        await using var target = await NodeProcess.StartAsync(NodeProgram.Etcd35, new NodeSettings(_folder["m2"]));
        foreach (int[] numbers in Enumerable.Range(1000, 1010).Chunk(128))
            await TryAsync(Endpoint, "txn", $"\n{string.Concat(numbers.Select(each => $"put a/{each} v\n"))}\n\n");
        await AskAsync(Endpoint, "put other v");
        using CtlRun arrivals = Begin(target.Endpoint, "watch b/last --rev 1");
        using CtlRun mirror = Begin(Endpoint, $"make-mirror {target.Endpoint} --prefix a/ --dest-prefix b/");
        await WaitForWatchersAsync(1);
        await AskAsync(Endpoint, "del a/1000 a/1300 --range"); // More than one transaction may hold.
        await AskAsync(Endpoint, "put a/last v");

        await arrivals.WaitForAsync("b/last");
        Assert.Equal(
            (await AskAsync(Endpoint, "get a/ --prefix --stream")).Replace("a/", "b/", StringComparison.Ordinal),
            await AskAsync(target.Endpoint, "get a --from-key"));
    }

    [Fact]
    public async Task Checks_report_and_delete_only_their_own_keys()
    {
        await AskAsync(Endpoint, "put mine 1");
        Assert.Equal(3, (await TryAsync(Endpoint, "check perf --prefix m")).ExitCode);

        ProgramRun speed = await TryAsync(Endpoint, "check perf --command-timeout=30s");
        Assert.Matches(@"^\w+: Throughput .* writes/s\n.*Slowest request .*s\n.*Stddev .*s\n\w+\n$", speed.Output);
        Assert.EndsWith(speed.Succeeded ? "PASS\n" : "FAIL\n", speed.Output);
        Assert.Matches(
            @"(?s)10000 key-value pairs.*Compacted with.*Defragmented.*PASS: Approximate system memory used : \S+ MB",
            await AskAsync(Endpoint, "check datascale --auto-compact --auto-defrag"));
        Assert.Equal("mine\n1\n", await AskAsync(Endpoint, "get / --from-key"));
    }

    [Fact]
    public async Task A_snapshot_is_private_and_a_failed_one_keeps_the_previous_file()
    {
        string file = _folder["backup.db"];
        File.WriteAllText(_folder["unrelated"], "kept");
        File.CreateSymbolicLink(file + ".part", _folder["unrelated"]);
        Assert.StartsWith($"Snapshot saved at {file}\n", await AskAsync(Endpoint, $"snapshot save {file}"));
        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(file));
        Assert.Equal("kept", File.ReadAllText(_folder["unrelated"]));

        ProgramRun failed = await TryAsync(Endpoint, $"snapshot save {file} --max-recv-bytes 100");
        Assert.Equal((5, false), (failed.ExitCode, File.Exists(file + ".part")));
        (await ProgramRun.StartAsync(
            EtcdRelease.V35.Etcdutl, ["snapshot", "restore", file, "--data-dir", _folder["restored"]])).MustSucceed();
    }

    [Fact]
    public async Task Flags_newer_than_3_5_reach_the_server()
    {
        foreach (char key in "abca")
            await AskAsync(Endpoint, $"put {key} v");
        Assert.Equal("b\nv\n", await AskAsync(Endpoint, "get a z --min-create-rev 3 --max-create-rev 3"));
        Assert.Equal("c\nv\n", await AskAsync(Endpoint, "get a z --min-mod-rev 4 --max-mod-rev 4"));
        Assert.Equal(await AskAsync(Endpoint, "get a z -wjson"), await AskAsync(Endpoint, "get a z -wjson --stream"));
        Assert.Contains("larger than max", (await TryAsync(Endpoint, "put a long --max-request-bytes 4")).Errors);
        Assert.Matches(
            @"grpc: received message larger than max \(\d+ vs. 4\)",
            (await TryAsync(Endpoint, "get a --max-recv-bytes 4")).Errors);
    }

    [Fact]
    public async Task Data_of_3_7_shows_its_storage_version_and_can_be_downgraded()
    {
        using TempDirectory data = Fixture.Unpack("3.7.1-clean");
        await using var node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(data["m1.etcd"]));
        string url = node.Endpoint;
        Assert.Contains("\"storageVersion\":\"3.7.0\",\"dbSizeQuota\"", await AskAsync(url, "endpoint status -wjson"));
        Assert.EndsWith("Server version 3.7.0\n", await AskAsync(url, $"snapshot save {data["saved"]}"));
        foreach (string step in new[] { "validate 3.6", "enable 3.6", "cancel" })
            Assert.StartsWith($"Downgrade {step.Split(' ')[0]} success", await AskAsync(url, $"downgrade {step}"));
    }

    [Fact]
    public async Task A_write_with_an_unknown_outcome_is_not_sent_again()
    {
        var timedOut = new Status(StatusCode.Unavailable, "etcdserver: request timed out");

        await Assert.ThrowsAsync<RequestException>(() => FailOnceAsync(timedOut, isRepeatable: false));
        await FailOnceAsync(timedOut, isRepeatable: true);
    }

    [Fact]
    public async Task A_write_is_sent_again_if_roles_changed_while_it_was_in_progress()
    {
        var stale = new Status(StatusCode.InvalidArgument, "etcdserver: revision of auth store is old");

        await FailOnceAsync(stale, isRepeatable: false);
        await Assert.ThrowsAsync<RequestException>(
            () => FailOnceAsync(stale, isRepeatable: false, "--auth-jwt-token=old"));
    }

    [Fact]
    public async Task Snapshots_are_verified_and_restored_as_in_3_5()
    {
        string file = _folder["saved"];
        await AskAsync(Endpoint, "put a 1");
        await AskAsync(Endpoint, $"snapshot save {file}");
        Assert.Contains("\"revision\":2,", await AskAsync(Endpoint, $"-w json snapshot status {file}"));
        await AskAsync(Endpoint, $"--data-dir {_folder["restored"]} snapshot restore {file} --skip-hash-check=0");
        Assert.True(Directory.Exists(_folder["restored/member/wal"]));

        using (FileStream cut = File.OpenWrite(file))
            cut.SetLength(cut.Length / 2);
        Assert.Equal(1, (await TryAsync(Endpoint, $"snapshot status {file}")).ExitCode);
        Assert.Equal(1, (await TryAsync(Endpoint, $"snapshot restore {file} --data-dir {_folder["cut"]}")).ExitCode);
    }

    [Theory]
    [InlineData("--debug=false", 1, "\"etcdctl\" needs a command: get, put")]
    [InlineData("lease", 1, "\"etcdctl lease\" needs a command: grant, revoke")]
    [InlineData("snapshot verify file", 1, "unknown command \"verify\" for \"etcdctl snapshot\"")]
    [InlineData("lease keep-alive 1 --command-timeout=100ms", 2, "context deadline exceeded")]
    public static async Task A_command_that_did_nothing_fails(string command, int exitCode, string message)
    {
        ProgramRun run = await TryAsync(Loopback.NextAddress(), command);
        Assert.Equal((exitCode, ""), (run.ExitCode, run.Output));
        Assert.StartsWith($"Error: {message}", run.Errors);
    }

    [Fact]
    public async Task The_binary_works_in_shell_scripts()
    {
        const string Script = """
            set -e; cd "$1"; export PATH="$1:$PATH" ETCDCTL_ENDPOINTS=$2; ln -s "$0" etcdutl
            "$0" /usr/local/bin/etcd --version | grep -o '^etcd V'
            "$0" /usr/local/bin/etcdutl version | grep -o '^etcdutl'
            ln -s "$0" etcdctl-v3.5; etcdctl-v3.5 version | grep '^etcdctl' >/dev/null
            ln -s "$0" etcdutl3; etcdutl3 version | grep '^etcdutl' >/dev/null
            printf '\0\376' | "$0" etcdctl put $'k\377'
            "$0" /usr/local/bin/etcdctl get k --prefix | od -An -tx1
            etcdctl lock l printenv ETCD_LOCK_REV
            mkfifo pipe; exec 4<> pipe 3> pipe 4<&-
            etcdctl watch k --prefix --rev 1 >&3 || echo "closed pipe: $?"
            for line in 'etcdctl member pro' 'etcdutl snapshot res'; do
                set -- $line; source <($1 completion bash)
                COMP_LINE=$line COMP_POINT=${#line} _$1 $1 $3; echo "${COMPREPLY[@]}"
            done
            """;
        LinkIn(_folder.Path);
        var run = await ProgramRun.StartAsync("bash", ["-c", Script, NodeProgram.Ours.File, _folder.Path, Endpoint]);
        Assert.Equal(
            "etcd V\netcdutl\nOK\n 6b ff 0a 00 fe 0a\n3\nclosed pipe: 141\npromote\nrestore\n",
            run.MustSucceed().Output);
    }

    [Fact]
    public async Task Etcdutl_waits_for_the_file_lock_until_its_timeout()
    {
        string[] defrag = ["etcdutl", "defrag", "--data-dir", _folder["m1"], "--timeout"];
        using RunningCommand waiting = Launch(NodeProgram.Ours.File, [.. defrag, "0"]);
        ProgramRun refused = await NodeProgram.Ours.RunAsync([.. defrag, "100ms"]);
        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("in use by another process", refused.Errors);
        await waiting.WaitForLineAsync("waiting for");
        await _node.StopAsync();
        await waiting.WaitForLineAsync(_folder["m1"]);
    }

    public async ValueTask DisposeAsync()
    {
        await _node.DisposeAsync();
        _folder.Dispose();
    }

    private RunningCommand Launch(string program, params string[] words) =>
        new(program, words, new Dictionary<string, string> { ["ETCDCTL_ENDPOINTS"] = Endpoint });

    /// <summary>Makes a call whose first attempt reaches the member, but ends with the given status.</summary>
    private async Task FailOnceAsync(Status failure, bool isRepeatable, params string[] flags)
    {
        using var terminal = new CtlRun();
        using var context = new CommandContext(
            new Arguments(GlobalFlags.All, ["--endpoints", Endpoint, .. flags]), terminal);
        int attempts = 0;
        await context.Client.RunAsync(AttemptAsync, new(isRepeatable, ProgramRun.TimeMax), CancellationToken.None);

        async Task<int> AttemptAsync(MemberConnection member, CallOptions options)
        {
            await member.CallAsync(Rpc.Status, new(), options);
            return ++attempts == 1 ? throw new RpcException(failure) : attempts;
        }
    }

    private Task WaitForWatchersAsync(int count) =>
        Metrics.WaitForAsync(_node.Url, "etcd_debugging_mvcc_watcher_total", count);
}
