using System.Runtime.CompilerServices;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Sessions;
using Kv.Testing;

namespace Kv.Interop.Tests.Ctl;

/// <summary>Our etcdctl, with either server, prints what the real etcdctl prints with the real etcd.</summary>
public sealed class CtlSessionTests
{
    private static readonly string[] Formats = ["simple", "json", "fields", "protobuf", "table"];

    [Fact]
    public async Task The_session_has_the_same_output_in_every_format()
    {
        SessionStep[] session = [.. Read("session").SelectMany(AwaitingItsEvent)];
        Task[] runs = [.. Formats.Select(each => CompareAsync([.. session.Select(step => In(each, step))]))];
        await Assert.AllAsync(runs, run => run);
    }

    [Fact]
    public Task Unusual_command_lines_prompts_and_alarms_have_the_same_output() => CompareAsync(Read("client"));

    private static IReadOnlyList<SessionStep> Read(string name, [CallerFilePath] string test = "") =>
        SessionScript.Parse(File.ReadAllLines($"{Path.GetDirectoryName(test)}/../Sessions/scripts/{name}.txt"));

    // A server may merge the events of quick writes into one response, which would change the JSON lines.
    private static SessionStep[] AwaitingItsEvent(SessionStep step) => step switch
    {
        SessionStep.Run { Command: "put foo w1" } => [step, new SessionStep.Await(step.Line, "prefix", 1)],
        SessionStep.Run { Command: "put foo2 w2" } => [step, new SessionStep.Await(step.Line, "prefix", 2)],
        _ => [step],
    };

    // A later -w overrides this one. Commands whose output the script parses keep their format.
    private static SessionStep In(string format, SessionStep step) =>
        step is SessionStep.Run { Capture: null } run ? run with { Command = $"-w {format} {run.Command}" } : step;

    private static async Task CompareAsync(IReadOnlyList<SessionStep> script)
    {
        // The same addresses give the same IDs.
        var settings = new NodeSettings("") { Extra = ["--bcrypt-cost=4", "--quota-backend-bytes=1048576"] };
        string[] expected = await PlayAsync(NodeProgram.Etcd35, isOurClient: false);
        foreach (NodeProgram server in new[] { NodeProgram.Etcd35, NodeProgram.Ours })
        {
            string[] actual = await PlayAsync(server, isOurClient: true);
            SessionDifference.MustBeEmpty("etcdctl 3.5", expected, $"our etcdctl with {server}", actual);
        }

        async Task<string[]> PlayAsync(NodeProgram server, bool isOurClient)
        {
            using var folder = new TempDirectory();
            await using var node = await NodeProcess.StartAsync(server, settings with { DataDirectory = folder["m1"] });
            string client = isOurClient ? CtlRun.LinkIn(folder.Path) : EtcdRelease.V35.Etcdctl;
            var names = new Dictionary<string, string> { ["MIB"] = new string('x', 1024 * 1024) };
            using var player = new SessionPlayer(client, node.Endpoint, folder.Path, names)
            {
                RunInProcess = isOurClient ? CtlRun.RunAsync : null,
            };
            return [.. (await player.PlayAsync(script)).Select(VersionDifferences.Remove)];
        }
    }
}
