using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Wire;

/// <summary>Sends recorded requests in order to a new member. Where a request crashed the recorded server, the member
/// is restarted on the same data.</summary>
public static class ReplayRun
{
    /// <param name="take">Sends a request and compares the response.</param>
    /// <param name="send">Sends a request that is expected to crash the member.</param>
    public static async Task RunAsync(
        NodeProgram program,
        NodeSettings settings,
        IReadOnlyList<RecordedExchange> lines,
        ReplayReport report,
        Func<NodeProcess, RecordedExchange, Task> take,
        Func<NodeProcess, RecordedExchange, Task> send)
    {
        NodeProcess node = await NodeProcess.StartAsync(program, settings);
        try
        {
            await ClusterVersion.WaitForAsync(node.Url);
            foreach (RecordedExchange line in lines)
            {
                if (!line.ServerDied)
                {
                    if (await Record.ExceptionAsync(() => take(node, line)) is { } failure)
                        throw new InvalidOperationException($"Replaying failed at {line}\n{node.Output}", failure);
                    if (line.Path.StartsWith("/v3/cluster/member/", StringComparison.Ordinal))
                        await AwaitRaftAsync(node);
                    continue;
                }

                report.Exclude("the server that was recorded died of it, and is started again");
                await Assert.ThrowsAnyAsync<HttpRequestException>(() => send(node, line));
                await node.WaitForExitAsync();
                await node.DisposeAsync();
                node = await NodeProcess.StartAsync(program, settings);
            }
        }
        finally
        {
            await node.DisposeAsync();
        }
    }

    /// <summary>Reads the JSON value at a dotted path such as "leader.rev".</summary>
    public static string Pick(JsonNode node, string place)
    {
        foreach (string part in place.Split('.'))
            node = node[part] ?? throw new InvalidDataException($"No {place} in the answer.");
        return node.ToString();
    }

    // etcd 3.5 answers a membership change before Raft knows that it is applied, and silently drops the next change if
    // it comes too soon (etcd issue 15528). A linearizable read needs Raft's next step, even if it is then denied.
    private static async Task AwaitRaftAsync(NodeProcess node)
    {
        using var grpc = new RawGrpc(node.Url);
        var read = new RangeRequest { Key = ByteString.CopyFromUtf8("any") };
        await grpc.CallAsync("/etcdserverpb.KV/Range", [read.ToByteArray()]);
    }
}
