using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Starting;

/// <summary>Runs the programs under the system call filters that systemd installs for a hardened unit.</summary>
public sealed class HardenedUnitTests : IDisposable
{
    // SystemCallFilter=~@resources
    private static readonly string[] WithoutResources = Filter("""
        for call in ('setpriority', 'setrlimit', 'sched_setaffinity', 'sched_setscheduler', 'sched_setparam',
                     'sched_setattr', 'ioprio_set', 'mbind', 'set_mempolicy', 'move_pages', 'migrate_pages'):
            rules.add_rule(seccomp.KILL_PROCESS, call)
        """);

    // MemoryDenyWriteExecute=yes
    private static readonly string[] WithoutNewCode = Filter("""
        for call, access in (('mmap', mmap.PROT_EXEC | mmap.PROT_WRITE), ('mprotect', mmap.PROT_EXEC)):
            rules.add_rule(seccomp.ERRNO(errno.EPERM), call, seccomp.Arg(2, seccomp.MASKED_EQ, access, access))
        """);

    private readonly TempDirectory _folder = new();

    [Fact]
    public async Task A_member_hashes_passwords_and_is_backed_up_under_both_filters()
    {
        string[] filters = [.. WithoutResources, .. WithoutNewCode];
        await using NodeProcess node = await NodeProcess.StartAsync(
            NodeProgram.Ours, new NodeSettings(_folder["m1"]) { Wrapper = filters });

        (await RunAsync(filters, "etcdctl", $"--endpoints={node.Url}", "user", "add", "name:secret")).MustSucceed();
        ProgramRun backup = await RunAsync(filters, TakeSnapshot(node));

        Assert.Contains("\"verified\":true", backup.MustSucceed().Output);
    }

    [Fact]
    public async Task A_backup_that_needs_new_code_names_the_setting_that_forbids_it()
    {
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(_folder["m1"]));

        ProgramRun backup = await RunAsync(WithoutNewCode, [.. TakeSnapshot(node), "--compress"]);

        Assert.Equal(1, backup.ExitCode);
        Assert.Contains("remove MemoryDenyWriteExecute from the systemd unit", backup.Errors);
    }

    [Fact]
    public async Task A_backup_that_may_be_killed_names_the_calls_that_it_needs()
    {
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(_folder["m1"]));
        const string Needed = "'sched_setaffinity', 'sched_setscheduler', ";
        string[] advised = [.. WithoutResources.Select(word => word.Replace(Needed, "", StringComparison.Ordinal))];

        ProgramRun killed = await RunAsync(WithoutResources, [.. TakeSnapshot(node), "--compress"]);
        ProgramRun backup = await RunAsync(advised, [.. TakeSnapshot(node), "--compress"]);

        Assert.Contains("add SystemCallFilter=sched_setaffinity sched_setscheduler to the unit", killed.Errors);
        Assert.Contains("\"verified\":true", backup.MustSucceed().Output);
    }

    public void Dispose() => _folder.Dispose();

    private static string[] Filter(string rules) =>
    [
        "/usr/bin/python3",
        "-c",
        $"""
        import errno, mmap, os, seccomp, sys
        rules = seccomp.SyscallFilter(seccomp.ALLOW)
        {rules}
        rules.load()
        os.environ.pop('KUBERNETES_SERVICE_HOST', None)
        os.environ['INVOCATION_ID'] = 'unit'
        os.execv(sys.argv[1], sys.argv[1:])
        """,
    ];

    private static Task<ProgramRun> RunAsync(string[] filter, params string[] arguments) =>
        ProgramRun.StartAsync(filter[0], [.. filter[1..], NodeProgram.Ours.File, .. arguments]);

    private string[] TakeSnapshot(NodeProcess node) =>
        ["snapshot", "take", $"--endpoints={node.Url}", $"--to=file://{_folder["snapshot.db"]}", "--owner=unit"];
}
