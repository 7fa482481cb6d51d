using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using static Kv.Interop.Tests.Ctl.CtlRun;

namespace Kv.Interop.Tests.Ctl;

/// <summary>With one endpoint, etcdctl makes no health check, but still sends nothing to a server that has not
/// answered.</summary>
public sealed class CtlFirstCallTests
{
    private const string Key = "a-key-that-must-not-be-sent";
    private const string Preface = "PRI * HTTP/2.0";

    [Fact]
    public async Task One_endpoint_gets_no_health_check()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"]));
        string before = await ReadCheckCountAsync(node);

        await AskAsync(node.Endpoint, "put a 1");
        Assert.Equal(before, await ReadCheckCountAsync(node));

        await AskAsync($"{node.Endpoint},{Loopback.NextAddress()}", "put a 1");
        Assert.NotEqual(before, await ReadCheckCountAsync(node));
    }

    [Fact]
    public async Task A_mistyped_scheme_does_not_fall_back_to_plain_text()
    {
        ProgramRun run = await TryAsync($"htps://{Loopback.NextAddress()}", $"put {Key} 1");

        Assert.StartsWith("Error: invalid endpoint \"htps://", run.Errors);
    }

    [Theory]
    [InlineData("", "no response")]
    [InlineData("HTTP/1.1 400 Bad Request\r\n\r\n", "does not answer in gRPC")]
    public async Task A_server_without_HTTP_2_never_gets_the_write(string answer, string cause)
    {
        using var stop = new CancellationTokenSource();
        string endpoint = Loopback.NextAddress();
        using var listener = new TcpListener(IPEndPoint.Parse(endpoint));
        listener.Start();
        Task<string> received = AnswerAsync(listener, answer, stop.Token);

        ProgramRun run = await TryAsync(endpoint, $"put {Key} 1");
        await stop.CancelAsync();

        Assert.Contains(cause, run.Errors);
        Assert.EndsWith("Error: context deadline exceeded\n", run.Errors);
        Assert.StartsWith(Preface, await received);
        Assert.DoesNotContain(Key, await received);
    }

    /// <summary>A port forwarder does this while the member behind it starts.</summary>
    [Fact]
    public async Task A_write_outlasts_a_connection_that_is_closed_without_an_answer()
    {
        using var folder = new TempDirectory();
        var settings = new NodeSettings(folder["m1"]) { ClientAddress = Loopback.NextAddress() };
        using var listener = new TcpListener(IPEndPoint.Parse(settings.ClientAddress));
        listener.Start();
        using CtlRun put = Begin(settings.ClientAddress, "put a 1 --command-timeout=60s");
        using (Socket accepted = await listener.AcceptSocketAsync().WaitAsync(ProgramRun.TimeMax))
        {
            await accepted.ReceiveAsync(new byte[1]).WaitAsync(ProgramRun.TimeMax);
            listener.Stop();
        }

        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, settings);

        Assert.Equal("OK\n", (await put.Ended).MustSucceed().Output);
    }

    private static async Task<string> ReadCheckCountAsync(NodeProcess node)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        string[] lines = (await http.GetStringAsync(new Uri(node.Url, "/metrics"))).Split('\n');
        return string.Concat(lines.Where(line =>
            line.StartsWith("grpc_server_started_total{grpc_method=\"Check\"", StringComparison.Ordinal)));
    }

    /// <summary>Answers one connection after another, and returns all that they have sent.</summary>
    private static async Task<string> AnswerAsync(TcpListener listener, string answer, CancellationToken stop)
    {
        using var received = new MemoryStream();
        while (!stop.IsCancellationRequested)
        {
            try
            {
                using TcpClient client = await listener.AcceptTcpClientAsync(stop);

                // A client that gets the answer first can reset the connection before its own bytes are read.
                byte[] first = new byte[Preface.Length];
                await client.GetStream().ReadExactlyAsync(first, stop);
                received.Write(first);
                await client.GetStream().WriteAsync(Encoding.ASCII.GetBytes(answer), stop);
                await client.GetStream().CopyToAsync(received, stop);
            }
            catch (Exception failure) when (failure is IOException or OperationCanceledException)
            {
                // The client has reset its connection, or the test is over.
            }
        }

        return Encoding.Latin1.GetString(received.ToArray());
    }
}
