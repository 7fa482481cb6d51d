using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.EarlierReleases;

/// <summary>Kills the program of 10.4.0 before each of its changes to a file, and repeats the command with this
/// release. The member must then serve every key.</summary>
[OutsideGate("PromotionTests and StagedRestoreTests begin with the files that this release leaves.")]
public sealed class KilledReleaseTests : IDisposable
{
    private const string Release = "e0686520";
    private const int KeyCount = 20;
    private const int ExitBySigkill = 137;

    /// <summary>The system calls that change files, and those that follow a change. A name that begins with "?" does
    /// not exist on every processor.</summary>
    private static readonly string[] Steps =
    [
        "?mkdir,mkdirat", "?rename,?renameat,renameat2", "?unlink,unlinkat", "ftruncate", "fallocate", "pwrite64",
        "fsync", "fdatasync",
    ];

    private readonly TempDirectory _folder = new();

    /// <summary>The folder that each attempt copies, and finds the data directory in.</summary>
    private string Original => _folder["original"];

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_restore_that_was_killed_at_any_step_can_be_repeated(bool isInPod)
    {
        NodeProgram release = await NodeProgram.OfReleaseAsync(Release);
        string snapshot = _folder["snapshot.db"];
        await using (NodeProcess source = await StartSourceAsync())
            await CtlAsync(source, "snapshot", "save", snapshot);
        Directory.CreateDirectory(Original);

        await KillAtEachStepAsync(release, ["snapshot", "restore", isInPod ? $"--from=file://{snapshot}" : snapshot]);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_promotion_that_was_killed_at_any_step_can_be_repeated(bool isInPod)
    {
        NodeProgram release = await NodeProgram.OfReleaseAsync(Release);
        string archive = $"file://{_folder["archive"]}";
        Directory.CreateDirectory(Original);
        await using (NodeProcess source = await StartSourceAsync())
        {
            await using var archiver = new ArchiverProcess([$"--endpoints={source.Url}", $"--to={archive}"]);
            await archiver.UntilAsync(revision: KeyCount + 1);
            await using var standby = new ArchiverProcess(
                [$"--from={archive}", $"--data-dir={Original}/data"], follows: true, program: release);
            await standby.UntilAsync(status => (long?)status["revision"] == KeyCount + 1);
            await standby.MustStopCleanlyAsync();
        }

        string[] marker = isInPod ? [$"--data-marker={_folder["marker"]}"] : [];
        await KillAtEachStepAsync(
            release, ["archive", "promote", "--force", "--bump-revision=1000", "--mark-compacted", .. marker]);
    }

    public void Dispose() => _folder.Dispose();

    private static async Task<string> CtlAsync(NodeProcess node, params string[] words)
    {
        ProgramRun run =
            await NodeProgram.Ours.RunAsync(["etcdctl", $"--endpoints={node.Url}", "--command-timeout=30s", .. words]);
        return run.MustSucceed().Output;
    }

    private async Task<NodeProcess> StartSourceAsync()
    {
        NodeProcess source = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(_folder["source"]));
        for (int key = 0; key < KeyCount; key++)
            await CtlAsync(source, "put", $"key{key}", "value");
        return source;
    }

    private async Task KillAtEachStepAsync(NodeProgram release, string[] command)
    {
        int kills = 0;
        foreach (string step in Steps)
        {
            for (int occurrence = 1; await KillAndRepeatAsync(release, command, step, occurrence); occurrence++)
                kills++;
        }

        TestContext.Current.TestOutputHelper?.WriteLine($"{kills} kills");
        Assert.True(kills >= 20, $"The program was killed only {kills} times.");
    }

    /// <returns>False if the program ended before that occurrence of the system call.</returns>
    private async Task<bool> KillAndRepeatAsync(NodeProgram release, string[] command, string step, int occurrence)
    {
        string attempt = _folder["attempt"];
        (await ProgramRun.StartAsync("cp", ["-a", Original, attempt])).MustSucceed();
        var member = new NodeSettings($"{attempt}/data");
        string[] arguments =
        [
            .. command, $"--data-dir={member.DataDirectory}", "--name=m1", $"--initial-cluster=m1={member.PeerUrl}",
            $"--initial-advertise-peer-urls={member.PeerUrl}",
        ];
        string[] strace =
            ["-f", "-o", _folder["calls"], $"--trace={step}", $"--inject={step}:signal=KILL:when={occurrence}"];

        // Without diagnostics, the runtime itself creates and deletes no files.
        var quiet = new Dictionary<string, string> { ["DOTNET_EnableDiagnostics"] = "0" };
        ProgramRun first = await ProgramRun.StartAsync("strace", [.. strace, release.File, .. arguments], "", quiet);
        bool wasKilled = first.ExitCode == ExitBySigkill;
        if (wasKilled)
            await RepeatAsync(arguments, member, $"After a kill at call {occurrence} of {step}");
        else
            first.MustSucceed();

        Directory.Delete(attempt, recursive: true);
        return wasKilled;
    }

    private static async Task RepeatAsync(string[] arguments, NodeSettings member, string context)
    {
        ProgramRun second = await NodeProgram.Ours.RunAsync(arguments);
        if (second.Errors.Contains("it holds a member", StringComparison.Ordinal))
        {
            if (await TryServeAsync(member, context))
                return;
        }
        else if (!second.Errors.Contains("Delete it first", StringComparison.Ordinal))
        {
            Assert.True(second.Succeeded && await TryServeAsync(member, context), $"{context}: {second}");
            return;
        }

        // Given a file, 10.4.0 restores straight into the member's folder. What it leaves there looks like a
        // member that has lost files, so a person must move it away.
        Assert.True(arguments is ["snapshot", "restore", ['/', ..], ..], $"{context}: {second}");
        Directory.Delete(Path.Combine(member.DataDirectory, "member"), recursive: true);
        (await NodeProgram.Ours.RunAsync(arguments)).MustSucceed();
        Assert.True(await TryServeAsync(member, context), context);
    }

    /// <returns>False if the member refuses to start. One that starts must have every key.</returns>
    private static async Task<bool> TryServeAsync(NodeSettings member, string context)
    {
        await using var node = NodeProcess.Launch(NodeProgram.Ours, member);
        if (!await node.WaitForOutputAsync("ready to serve client requests", ProgramRun.TimeMax))
        {
            await node.WaitForExitAsync();
            return false;
        }

        string values = await CtlAsync(node, "get", "key", "--prefix", "--print-value-only");
        int found = values.Split('\n').Count(line => line == "value");
        Assert.True(found == KeyCount, $"{context}, the member has {found} keys.\n{node.Output}");
        return true;
    }
}
