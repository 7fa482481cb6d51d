using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using static Etcdserverpb.DowngradeRequest.Types;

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
                if (program.IsOurs && line is { Path: "/v3/maintenance/downgrade", Error: null }
                    && (string?)line.Request!["action"] == "ENABLE")
                {
                    await AwaitVersionCheckAsync(node);
                }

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

    // The leader checks the cluster version every 4 s, and the recording cancels its downgrade before the next check.
    // A trial downgrade shows when a check has just run.
    private static async Task AwaitVersionCheckAsync(NodeProcess node)
    {
        using var grpc = new RawGrpc(node.Url);
        foreach ((DowngradeAction action, string version) in
            new[] { (DowngradeAction.Enable, "3.4.0"), (DowngradeAction.Cancel, "3.5.0") })
        {
            var request = new DowngradeRequest { Action = action, Version = version };
            RawAnswer answer = await grpc.CallAsync("/etcdserverpb.Maintenance/Downgrade", [request.ToByteArray()]);
            Assert.True(answer.Succeeded, answer.Detail);
            await ClusterVersion.WaitForAsync(node.Url, version);
        }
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
