using System.Text.RegularExpressions;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Sessions;
using Kv.Testing;

namespace Kv.Interop.Tests.Ctl;

/// <summary>Our etcdctl prints what etcdctl 3.7.1 printed for the 169 recorded commands.</summary>
public sealed class CtlRecordingTests
{
    private const string RecordedClient = "127.0.0.1:26020";
    private const string RecordedUnreachable = "127.0.0.1:26998";

    // 3.7 answers "snapshot status" with help and exit code 0. Ours runs it, as 3.5 does.
    private const int SnapshotStatus = 106;

    [Fact]
    public Task With_our_node_every_command_matches() => ReplayAsync(NodeProgram.Ours, excluded: [SnapshotStatus]);

    // A 3.5 server does not send the status and hash fields that commands 4 to 9 print.
    [Fact]
    public Task With_etcd_every_command_matches_that_its_version_allows() => ReplayAsync(
        NodeProgram.Etcd35, excluded: [4, 5, 6, 7, 8, 9, SnapshotStatus, .. RecordedExclusions.OfEtcd35.Keys]);

    private static async Task ReplayAsync(NodeProgram program, int[] excluded)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(folder["m1"])
        {
            AdvertisedClientAddress = RecordedClient,
            AdvertisedPeerAddress = "127.0.0.1:26021",
            Extra = ["--bcrypt-cost", "4"],
        });
        List<string> expected = [];
        List<string> actual = [];
        string unreachable = Loopback.NextAddress();
        foreach (RecordedCommand command in RecordedCommand.ReadAll().Where(each => !excluded.Contains(each.Number)))
        {
            string line = command.Command.Contains(RecordedUnreachable, StringComparison.Ordinal)
                ? command.Command.Replace(RecordedUnreachable, unreachable, StringComparison.Ordinal)
                : $"--endpoints={node.Endpoint} {command.Command}";
            ProgramRun run = await CtlRun.RunAsync(SessionScript.Words(line), command.Input);
            string output = run.Output.Replace(node.Endpoint, RecordedClient, StringComparison.Ordinal);
            string recorded = WithoutSecondTerm(WithoutStorageVersion(command.Output));
            expected.Add(Block(command, command.ExitCode, recorded, command.Errors));
            actual.Add(Block(command, run.ExitCode, output, run.Errors));
        }

        Assert.Equal(169 - excluded.Length, actual.Count);
        SessionDifference.MustBeEmpty("etcdctl 3.7.1", expected, "our etcdctl", actual);
    }

    // A new kv-node stores no storage version, so that etcd 3.5 can open its data.
    private static string WithoutStorageVersion(string recorded) =>
        Regex.Replace(recorded, @"""storageVersion"":""3\.7\.0"",|3\.7\.0", "");

    // etcdctl 3.7.1 prints the term of a status twice.
    private static string WithoutSecondTerm(string recorded) =>
        Regex.Replace(recorded, @"(""RaftIndex"" : \d+\n)""RaftTerm"" : \d+\n", "$1");

    private static string Block(RecordedCommand command, int? exitCode, string output, string errors)
    {
        string text = $"exit {exitCode}\n{output}--- errors\n{errors}";

        // The help texts are our own, but must list the same flags and go to the same stream.
        if (text.Contains("Usage:", StringComparison.Ordinal))
            text = string.Join('\n', Regex.Matches(text, @"(?m)^(exit|---|Error|Usage).*|^ +(-\w, )?--\S+( \w+)?"));

        // The server chooses the IDs of leases and added members, and lists members in the order of their IDs.
        text = Regex.Replace(SessionText.Plain(text), @"(?m)\b(?!0000|73df2225|6899582a)[0-9a-f]{12,16}\b|\d+%", "N");
        if (Regex.IsMatch(text, "unstarted|ETCD_INITIAL_CLUSTER"))
            text = string.Join('\n', Regex.Split(text, "[\n\"]|,(?=m)").Order(StringComparer.Ordinal));
        return $"{command.Number}: $ {command.Command}\n{text}";
    }
}
