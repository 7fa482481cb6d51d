using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.RealClients;

/// <summary>Runs the checks of <c>tests/clients/eetcd.escript</c>. Erlang's client has a gRPC layer of its own, so it
/// depends on details that other libraries hide: it takes one message from each frame, and trailers that follow the
/// end of a watch reach the application. The runs on etcd show that the checks ask for no more than etcd does.
/// </summary>
public sealed class ErlangClientTests
{
    public static MatrixTheoryData<string, bool> Checks => new(["watchers", "election", "leases"], [false, true]);

    [Theory]
    [MemberData(nameof(Checks))]
    [InlineData("unwatch", false)] // On a busy machine, etcd's own trailers can overtake the client's reset.
    public async Task The_client_gets_every_response_and_no_stray_message(string check, bool isEtcd)
    {
        ClientProgram client = await ClientProgram.FindErlangAsync();
        NodeProgram server = isEtcd ? NodeProgram.Etcd35 : NodeProgram.Ours;
        await using TestCluster cluster = await TestCluster.StartAsync([server]);

        ProgramRun run = await ProgramRun.StartAsync(
            client.Command[0], [.. client.Command[1..], check, cluster.Nodes["m1"].Endpoint]);

        Assert.Contains($"passed {check}", run.MustSucceed().Output, StringComparison.Ordinal);
    }
}
