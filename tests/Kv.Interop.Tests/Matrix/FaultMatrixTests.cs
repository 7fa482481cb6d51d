using System.Diagnostics;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Matrix;

[Collection(MeasuredCollection.Name)]
public sealed class FaultMatrixTests
{
    [Fact]
    [OutsideGate("SelfRepairTests, LogRewriteTests and DamagedDirectoryTests damage real members in the gate.")]
    public async Task A_sample_of_the_matrix_breaks_no_promise()
    {
        // The folder stays if the test fails, because it has the logs.
        var folder = new TempDirectory();
        int seed = TestScale.Of("KV_SEED", TestScale.Of("KV_FIRST_SEED", 1));

        (int code, string report) = await RunAsync(folder, "--sample=120", $"--seed={seed}", "--etcd=needed");

        Assert.True(code == 0, $"KV_SEED={seed}\n{report}");
        Assert.Contains("Run with kv-node: 120.", report, StringComparison.Ordinal);
        folder.Dispose();
    }

    // etcd has no checksum in its database, so it shows that each fault arrives and that each check can fail.
    [Fact]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public async Task Known_faults_of_etcd_give_each_outcome()
    {
        Dictionary<string, Outcome?> expected = new()
        {
            ["data-dir.none.leader.running.new"] = Outcome.NotMet,
            ["db-value.byte.follower.running.new"] = Outcome.Wrong,
            ["db-old-value.byte.sole.stopped.new"] = Outcome.Wrong,
            ["db-user.byte.sole.stopped.new"] = Outcome.Wrong,
            ["db-role.byte.sole.stopped.new"] = Outcome.Wrong,
            ["db-auth.zeros.sole.stopped.new"] = Outcome.Wrong,
            ["db-lease.byte.sole.stopped.new"] = Outcome.Wrong,
            ["data-dir.older.decider.stopped.new"] = Outcome.Lost,
            ["db-leaf.lasting-read-error.sole.stopped.new"] = Outcome.ClusterDown,
            ["log-block.byte.follower.stopped.new"] = Outcome.MemberDown,
            ["db-leaf.passing-read-error.sole.stopped.new"] = Outcome.Healed,
            ["log-last.write-error.sole.running.new"] = Outcome.Healed,
        };
        using var folder = new TempDirectory();

        (int code, string report) = await RunAsync(folder, ["--etcd=only", "--patience=60", .. expected.Keys]);

        Assert.True(code == 0, report);
        var results = new ProgramResults(NodeProgram.Etcd35, folder.Path);
        Assert.All(expected, pair =>
            Assert.Equal(pair.Value, results.Of(Cell.All.Single(cell => cell.Name == pair.Key))?.Outcome));
    }

    private static async Task<(int Code, string Report)> RunAsync(TempDirectory folder, params string[] options)
    {
        string[] words = [.. MatrixCommand.Words, "--out", folder.Path, "--jobs=8", .. options];
        using Process process = Process.Start(new ProcessStartInfo(words[0], words[1..])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        string[] texts =
            await Task.WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync());
        await process.WaitForExitAsync();
        return (process.ExitCode, string.Concat(texts));
    }
}
