using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Starting;

/// <summary>What a service manager or a container runtime sees of the process.</summary>
public sealed class SystemdTests : IDisposable
{
    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("supervised", "TERM", "signal 15, exit code 0")]
    [InlineData("supervised", "INT", "signal 2, exit code 0")]
    [InlineData("as_pid_1", "TERM", "closed etcd server")]
    public async Task A_stop_ends_the_process_as_it_ends_etcd(string setUp, string signal, string lastLine)
    {
        await using var server = new IsolatedServer(NodeProgram.Ours, $"{setUp}; etcd", _folder["server"]);
        Assert.True(await server.BecomesReadyAsync(), server.Output.Text);

        await server.StopAsync(signal);

        Assert.Contains("closed etcd server", server.Output.Text);
        Assert.Contains(lastLine, server.Output.Text);
        Assert.Equal(0, server.ExitCode);
    }

    [Fact]
    public async Task A_member_is_ready_only_when_its_cluster_has_a_quorum()
    {
        using Socket systemd = IsolatedServer.Listen($"\0{_folder.Path}");
        var first = new NodeSettings(_folder["m1"])
        {
            Environment = new Dictionary<string, string> { ["NOTIFY_SOCKET"] = $"@{_folder.Path}" },
        };
        var second = new NodeSettings(_folder["m2"]) { Name = "m2" };
        string members = $"m1={first.PeerUrl},m2={second.PeerUrl}";
        await using var waiting = NodeProcess.Launch(NodeProgram.Ours, first with { InitialCluster = members });
        Assert.True(await waiting.WaitForOutputAsync("starting local member", IsolatedServer.Deadline), waiting.Output);
        Assert.Equal(0, systemd.Available);

        await using var other = NodeProcess.Launch(NodeProgram.Ours, second with { InitialCluster = members });

        Assert.Equal("READY=1", await IsolatedServer.ReceiveAsync(systemd));
        Assert.True(await waiting.WaitForOutputAsync("successfully notified init daemon", IsolatedServer.Deadline));
        Assert.Matches("(?s)published local member.*notifying init daemon", waiting.Output);
    }

    [Fact]
    public async Task A_missing_notification_socket_does_not_stop_the_server()
    {
        await using var server = new IsolatedServer(NodeProgram.Ours, "NOTIFY_SOCKET=/run/absent etcd", _folder["s"]);

        Assert.True(await server.Output.WaitForOutputAsync("failed to notify systemd", IsolatedServer.Deadline));
        Assert.Contains("\"health\":\"true\"", (await server.QueryAsync())[0]);
    }

    [Fact]
    public async Task The_journal_gets_each_line_with_its_priority()
    {
        const string Fields = "PRIORITY=4\nSYSLOG_IDENTIFIER=kv-node\nMESSAGE\n";
        using Socket journal = IsolatedServer.Listen(_folder["s/run/systemd/journal/socket"]);
        await using var server = new IsolatedServer(
            NodeProgram.Ours, "etcd --log-outputs systemd/journal --log-level warn --max-snapshots 5", _folder["s"]);

        string entry = await IsolatedServer.ReceiveAsync(journal);

        Assert.StartsWith(Fields, entry, StringComparison.Ordinal);
        string message = entry[(Fields.Length + sizeof(long))..];
        Assert.Matches("""^\{"level":"warn",.*--max-snapshots is deprecated.*\}\n$""", message);
        Assert.Equal(
            message.Length - 1,
            BinaryPrimitives.ReadInt64LittleEndian(Encoding.Latin1.GetBytes(entry[Fields.Length..])));
    }

    [Fact]
    public async Task Without_a_journal_lines_go_to_standard_error()
    {
        await using var server = new IsolatedServer(
            NodeProgram.Ours,
            "ETCD_DISCOVERY_USER=root:hidden etcd --log-outputs systemd/journal --discovery-password hidden",
            _folder["s"]);

        Assert.True(await server.Output.WaitForOutputAsync("starting an etcd server", IsolatedServer.Deadline));
        Assert.DoesNotContain("hidden", server.Output.Text);
    }

    public void Dispose() => _folder.Dispose();
}
