using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Text;
using Kv.Grpc;
using Kv.Node.Tests.Grpc;
using Kv.Testing;

namespace Kv.Node.Tests.Tls;

/// <summary>Tests protocol negotiation on a TLS port, and clients that use the wrong protocol.</summary>
[Collection(nameof(AllocationTests))] // one test measures process memory
public sealed class SecuredPortTests
{
    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private static readonly GrpcServerOptions TellsProtocol = new()
    {
        PlainHttp = call => call.WriteAsync(200, "text/plain", $"{call.Protocol} {call.IsTls}"),
    };

    [Theory]
    [InlineData("1.1", "HTTP/1.1 True")]
    [InlineData("2.0", "HTTP/2 True")]
    public async Task ALPN_negotiates_both_HTTP_versions(string version, string expected)
    {
        await using SecuredServer server = await SecuredServer.StartAsync(options: TellsProtocol);
        using HttpClient http = Client();
        using var request = new HttpRequestMessage(HttpMethod.Get, server.Notes.Address + "/health")
        {
            Version = Version.Parse(version),
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
        };
        using HttpResponseMessage response = await http.SendAsync(request);

        Assert.Equal(expected, await response.Content.ReadAsStringAsync());
    }

    [Fact]
    public async Task A_client_without_ALPN_may_use_either_HTTP_version()
    {
        await using SecuredServer server = await SecuredServer.StartAsync(options: TellsProtocol);
        await using (SslStream http1 = await server.ConnectAsync())
        {
            await http1.WriteAsync("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"u8.ToArray());
            using var reader = new StreamReader(http1, Encoding.ASCII);
            string answer = await reader.ReadToEndAsync().WaitAsync(WaitTimeout);
            Assert.StartsWith("HTTP/1.1 200 OK", answer, StringComparison.Ordinal);
            Assert.EndsWith("HTTP/1.1 True", answer, StringComparison.Ordinal);
        }

        await using SslStream http2 = await server.ConnectAsync();
        foreach (byte each in RawHttp2.Preface)
            await http2.WriteAsync(new[] { each });
        await http2.WriteAsync(RawHttp2.Frame(RawHttp2.Settings, 0, 0, []));
        byte[] header = new byte[RawHttp2.FrameHeaderBytes];
        await http2.ReadExactlyAsync(header).AsTask().WaitAsync(WaitTimeout);
        Assert.Equal(RawHttp2.Settings, header[3]);
    }

    [Fact]
    public async Task An_unsupported_ALPN_protocol_fails_the_handshake()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();

        await Assert.ThrowsAnyAsync<AuthenticationException>(() => server.ConnectAsync(
            options => options.ApplicationProtocols = [new SslApplicationProtocol("http/0.9")]));
        await server.EchoAsync("well");
    }

    [Fact]
    public async Task Large_messages_pass_in_both_directions()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        using HttpClient http = Client();
        byte[] payload = new byte[2_000_000];
        new Random(1).NextBytes(payload);
        for (int round = 0; round < 5; round++)
        {
            HttpRequestMessage request =
            Grpc.Wire.Request(server.Notes, NotesServer.RawPath, Grpc.Wire.Frame([1, .. payload]));
            using HttpResponseMessage response = await http.SendAsync(request);
            byte[] answer = await response.Content.ReadAsByteArrayAsync();
            Assert.Equal(payload, answer[^payload.Length..]);
        }
    }

    /// <summary>TLS 1.2 shows the type of each record, so the test need not decrypt them.</summary>
    [Fact]
    [SuppressMessage("Security", "CA5398:Avoid hardcoded SslProtocols values", Justification = "See the summary.")]
    public async Task A_long_response_comes_in_full_records_and_ends_with_close_notify()
    {
        const int Records = 200, RecordBytes = 16 * 1024, HeadBytes = 5, Alert = 21;
        await using SecuredServer server = await SecuredServer.StartAsync(options: new GrpcServerOptions
        {
            PlainHttp = async call => await call.ResponseBody.WriteAsync(new byte[Records * RecordBytes]),
        });
        using Socket socket = RawHttp2.Connect(server.Notes.Port);
        await using var raw = new NetworkStream(socket);
        await using var tls = new SslStream(raw, leaveInnerStreamOpen: true, (_, shown, _, _) => shown is not null);
        await tls.AuthenticateAsClientAsync("localhost", null, SslProtocols.Tls12, checkCertificateRevocation: false);
        await tls.WriteAsync("GET / HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n"u8.ToArray());
        using var received = new MemoryStream();
        await raw.CopyToAsync(received).WaitAsync(WaitTimeout);

        byte[] bytes = received.ToArray();
        List<byte> types = [];
        for (int at = 0; at < bytes.Length; at += HeadBytes + ((bytes[at + 3] << 8) | bytes[at + 4]))
            types.Add(bytes[at]);
        Assert.InRange(bytes.Length, Records * RecordBytes, int.MaxValue);
        Assert.InRange(types.Count, Records, Records + 10);
        Assert.Equal(Alert, types[^1]);
    }

    [Fact]
    public async Task A_plaintext_client_gets_an_HTTP_error()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        using var http = new HttpClient();
        using HttpResponseMessage response = await http.GetAsync($"http://127.0.0.1:{server.Notes.Port}/health");

        Assert.Equal(HttpStatusCode.BadRequest, response.StatusCode);
        Assert.Equal("This port requires TLS: use https.\n", await response.Content.ReadAsStringAsync());
        Assert.Contains("first record does not look like a TLS handshake", server.Log.Lines[^1]);

        using Socket http2 = RawHttp2.Connect(server.Notes.Port);
        http2.Send(RawHttp2.Opening());
        byte[] start = new byte[8];
        Assert.Equal(start.Length, http2.Receive(start));
        Assert.Equal("HTTP/1.1"u8.ToArray(), start);
        await server.EchoAsync("well");
    }

    [Fact]
    public async Task One_server_serves_plaintext_and_TLS_ports()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        await using var both = new GrpcServer(TellsProtocol);
        await both.StartAsync(
        [
            new GrpcEndPoint(new IPEndPoint(IPAddress.Loopback, 0)),
            new GrpcEndPoint(new IPEndPoint(IPAddress.Loopback, 0), server.Tls.Clients),
        ]);
        using HttpClient http = Client();

        Assert.Equal("HTTP/1.1 False", await http.GetStringAsync($"http://{both.EndPoints[0]}/"));
        Assert.Equal("HTTP/1.1 True", await http.GetStringAsync($"https://{both.EndPoints[1]}/"));
    }

    [Fact]
    public async Task A_stalled_handshake_times_out()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        byte[] hello = await HelloAsync();
        foreach (byte[] beginning in new[] { [], hello[..1], hello[..50], hello })
        {
            using Socket socket = RawHttp2.Connect(server.Notes.Port);
            socket.Send(beginning);
            await server.ExpireHandshakesAsync(DropsAsync(socket));
        }

        await server.EchoAsync("well");
    }

    [Fact]
    public async Task A_thousand_bad_handshakes_leave_nothing_behind()
    {
        const int Seed = 7;
        const int Warm = 300;
        const int Count = 1000;
        const int GrowthMaxBytes = 4 * 1024 * 1024;
        var random = new Random(Seed);
        await using SecuredServer server = await SecuredServer.StartAsync(SecuredServer.DemandsClients);
        byte[] hello = await HelloAsync();
        long before = 0;
        for (int number = 0; number < Warm + Count; number++)
        {
            if (number == Warm)
                before = GC.GetTotalMemory(forceFullCollection: true);
            using Socket socket = RawHttp2.Connect(server.Notes.Port);
            socket.Send(Garbage(number % 4, hello, random));
            socket.Shutdown(SocketShutdown.Send);
            await DropsAsync(socket);
        }

        long grown = GC.GetTotalMemory(forceFullCollection: true) - before;
        Assert.InRange(grown, long.MinValue, GrowthMaxBytes);
        Assert.Equal("alice", await server.EchoAsync("who", server.Authority.Issue("alice")));
        await server.Notes.Server.StopAsync(WaitTimeout).WaitAsync(WaitTimeout);
    }

    [Fact]
    public async Task A_stop_does_not_wait_for_handshakes()
    {
        await using SecuredServer server = await SecuredServer.StartAsync();
        using Socket socket = RawHttp2.Connect(server.Notes.Port);
        socket.Send((await HelloAsync())[..20]);
        await server.EchoAsync("well");

        await server.Notes.Server.StopAsync(WaitTimeout).WaitAsync(WaitTimeout);
        await DropsAsync(socket);
    }

    private static byte[] Garbage(int kind, byte[] hello, Random random)
    {
        byte[] noise = new byte[random.Next(1, 3000)];
        random.NextBytes(noise);
        switch (kind)
        {
            case 0:
                return noise;
            case 1:
                noise[0] = 22;
                return noise;
            case 2:
                byte[] damaged = [.. hello];
                damaged[random.Next(damaged.Length)] ^= (byte)random.Next(1, 256);
                return damaged;
            default:
                return hello[..random.Next(1, hello.Length)];
        }
    }

    /// <summary>Captures a TLS ClientHello.</summary>
    private static async Task<byte[]> HelloAsync()
    {
        using var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        using var client = new TcpClient();
        await client.ConnectAsync((IPEndPoint)listener.LocalEndpoint);
        using TcpClient accepted = await listener.AcceptTcpClientAsync();
        using var stream = new SslStream(client.GetStream());
        Task handshake = stream.AuthenticateAsClientAsync("localhost");
        byte[] header = new byte[5];
        await accepted.GetStream().ReadExactlyAsync(header);
        byte[] body = new byte[(header[3] << 8) | header[4]];
        await accepted.GetStream().ReadExactlyAsync(body);
        accepted.Close();
        await Assert.ThrowsAnyAsync<Exception>(() => handshake);
        return [.. header, .. body];
    }

    private static async Task DropsAsync(Socket socket)
    {
        byte[] buffer = new byte[4096];
        try
        {
            while (await socket.ReceiveAsync(buffer).WaitAsync(WaitTimeout) > 0)
            {
                // Discard the server's response, alert or handshake messages.
            }
        }
        catch (SocketException)
        {
            // A reset also counts as closed.
        }
    }

    private static HttpClient Client() => new(new SocketsHttpHandler
    {
        SslOptions = new SslClientAuthenticationOptions
        {
            RemoteCertificateValidationCallback = (_, shown, _, _) => shown is not null,
        },
    });
}
