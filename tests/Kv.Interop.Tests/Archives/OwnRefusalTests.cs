using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Archives;

/// <summary>A refusal in the audit log can raise an alert, so the backup programs must cause none.</summary>
public sealed class OwnRefusalTests : IDisposable
{
    private static readonly Dictionary<string, string> Login = new() { ["ETCDCTL_USER"] = "root:pw" };

    private readonly TempDirectory _folder = new();

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("simple")]
    [InlineData("jwt,sign-method=HS256,priv-key=key")]
    public async Task The_archiver_and_an_undo_log_in_before_they_are_refused(string tokens)
    {
        await File.WriteAllTextAsync(_folder["key"], new string('k', 32), Token);
        var settings = new NodeSettings(_folder["node"])
        {
            Extra = ["--bcrypt-cost=4", $"--auth-token={tokens}", $"--audit-log-output={_folder["audit"]}"],
        };
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        (string endpoints, string url) = ($"--endpoints={node.Url}", $"file://{_folder["archive"]}");
        await using var archiver = new ArchiverProcess([endpoints, $"--to={url}"], Login);
        await archiver.UntilAsync(revision: 1);
        await RunAsync([], "etcdctl put first 1");
        await archiver.UntilAsync(revision: 2); // It follows the log now, so that call does not cross the change.

        await RunAsync([], "etcdctl user add root:pw", "etcdctl role add root", "etcdctl user grant-role root root");
        await RunAsync([], "etcdctl auth enable");
        await RunAsync(Login, "etcdctl put a 1");
        await archiver.UntilAsync(revision: 3);
        await RunAsync(Login, "etcdctl role add other", "etcdctl put b 1");
        await archiver.UntilAsync(revision: 4);
        await node.StopAsync();
        await using NodeProcess again = await NodeProcess.StartAsync(NodeProgram.Ours, settings);
        await RunAsync(Login, "etcdctl del a");
        await archiver.UntilAsync(revision: 5);
        await RunAsync(Login, $"archive undo --from={url} --prefix=a --to-revision=3");
        await MustRevealNothingAsync(again);
        await again.StopAsync();

        string[] lines = await File.ReadAllLinesAsync(_folder["audit"], Token);
        string[] refused = Array.FindAll(lines, line => line.Contains("\"refused\"", StringComparison.Ordinal));
        Assert.True(
            refused is [var only] && only.Contains("MemberList", StringComparison.Ordinal), string.Join('\n', refused));

        async Task RunAsync(Dictionary<string, string> variables, params string[] commands)
        {
            foreach (string command in commands)
            {
                (await ProgramRun.StartAsync(NodeProgram.Ours.File, [.. command.Split(' '), endpoints], "", variables))
                    .MustSucceed();
            }
        }
    }

    public void Dispose() => _folder.Dispose();

    // The check's header gives no access, and keeps no other refusal out of the log.
    private static async Task MustRevealNothingAsync(NodeProcess node)
    {
        using var channel = new ClientChannel(node.Url);
        var asking = new CallOptions(LoginCheck.Request(null), cancellationToken: Token);
        Assert.Equal(new StatusResponse(), await new Maintenance.MaintenanceClient(channel).StatusAsync(new(), asking));
        await Assert.ThrowsAsync<RpcException>(
            () => new Cluster.ClusterClient(channel).MemberListAsync(new(), asking).ResponseAsync);
    }
}
