using System.Buffers;
using System.IO.Pipelines;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Grpc;

namespace Kv.Node.Tests.Http;

/// <summary>Requests that Go's server accepts. The handler echoes the host and the body.</summary>
public sealed class RequestCleaningTests
{
    private const string Post = "POST / HTTP/1.0\r\n";
    private const string Get = "GET / HTTP/1.0\r\n";

    [Theory]
    [InlineData(Post + "\r\n", "<|>")]
    [InlineData("PUT / HTTP/1.0\nHost: a\n\n", "<a|>")]
    [InlineData(Post + "Content-Length: 1\r\ncontent-length:1\r\n\r\nx", "<|x>")]
    [InlineData(Post + "Content-Length: 1\r\nContent-Length: 2\r\n\r\n", " 400 ")]
    [InlineData(Post + "Content-Length: 19\r\n\r\n" + Post + "\r\n", "<|" + Post + "\r\n>")]
    [InlineData("POST / HTTP/1.1\r\nHost: a\r\nContent-Length: 1\r\n\r\nx" + Post + "Host: b\r\n\r\n", "<b|>")]
    [InlineData(
        "POST / HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n" + Get + "\r\n", "<a|x>")]
    [InlineData(Get + "Host: fd00::1\r\n\r\n", "<[fd00::1]|>")]
    [InlineData(Get + "Host: [::1]:2379\r\n\r\n", "<[::1]:2379|>")]
    [InlineData(Get + "Host: a:\r\n\r\n", "<a|>")]
    [InlineData(Get + "Host: %2Frun%2Fetcd\r\n\r\n", "<invalid|>")]
    [InlineData("GET http://b/ HTTP/1.0\r\nHost: a\r\n\r\n", "<b|>")]
    [InlineData("GET /?a=\u00e9 HTTP/1.0\r\n\r\n", "<|>")]
    [InlineData("GET //health?a=b HTTP/1.0\r\n\r\n", "Location: /health?a=b\r")]
    [InlineData("GET //%5Ca//b%0A// HTTP/1.0\r\n\r\n", "Location: /%5Ca/b%0A/\r")]
    [InlineData("nonsense\r\n", " 400 ")]
    public async Task A_request_is_read_as_Go_reads_it(string request, string expected)
    {
        using var limit = new CancellationTokenSource(TimeSpan.FromSeconds(20));
        await using var server = new GrpcServer(new GrpcServerOptions { PlainHttp = EchoAsync });
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)], limit.Token);
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)server.EndPoints[0], limit.Token);

        await client.GetStream().WriteAsync(Encoding.UTF8.GetBytes(request), limit.Token);

        using var reader = new StreamReader(client.GetStream());
        Assert.Contains(expected, await reader.ReadToEndAsync(limit.Token));
    }

    [Fact]
    public async Task A_head_that_arrives_byte_by_byte_is_announced_and_then_cleaned()
    {
        var pipe = new Pipe();
        var reader = new RequestHeadReader(pipe.Reader);
        List<string> seen = [];
        foreach (byte each in Encoding.ASCII.GetBytes(Post + "\r\n"))
        {
            await pipe.Writer.WriteAsync(new[] { each }, TestContext.Current.CancellationToken);
            if (!reader.TryRead(out ReadResult read))
                continue;
            seen.Add(Encoding.ASCII.GetString(read.Buffer.ToArray()));
            reader.AdvanceTo(read.Buffer.Start, read.Buffer.End);
        }

        Assert.Equal(["P", Post + "Content-Length: 0\r\n\r\n"], seen);
    }

    private static async ValueTask EchoAsync(PlainHttpCall call)
    {
        string body = Encoding.UTF8.GetString((await call.ReadBodyAsync(maxBytes: 100))!);
        await call.WriteAsync(200, "text/plain", $"<{call.RequestHeaders.Host}|{body}>");
    }
}
