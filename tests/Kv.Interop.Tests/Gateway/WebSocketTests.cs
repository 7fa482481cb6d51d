using System.Net.WebSockets;
using System.Text;
using System.Text.Json.Nodes;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Gateway;

/// <summary>Tests the gateway over WebSocket, with one text message per request and response. The tests also run
/// against etcd where it has the feature.</summary>
public sealed class WebSocketTests
{
    private const string Create = """{"create_request":{"key":"YQ==","watch_id":"7"}}""";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    public static TheoryData<NodeProgram> Programs => [NodeProgram.Ours, NodeProgram.Etcd35];

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task An_open_watch_accepts_further_requests(NodeProgram program)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(folder["m1"]));
        using ClientWebSocket socket = await OpenAsync(node, "/v3/watch");
        await SendAsync(socket, Create);
        Assert.Equal("true", (await NextAsync(socket))["result"]!["created"]!.ToString());

        await PutAsync(node);
        JsonNode message = await NextAsync(socket);
        Assert.Equal("MQ==", message["result"]!["events"]![0]!["kv"]!["value"]!.ToString());

        await SendAsync(socket, """{"cancel_request":{"watch_id":"7"}}""");
        Assert.Equal("true", (await NextAsync(socket))["result"]!["canceled"]!.ToString());
        socket.Abort();
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task A_lease_is_kept_alive(NodeProgram program)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(folder["m1"]));
        using var http = new HttpClient();
        using HttpResponseMessage granted = await http.PostAsync(
            new Uri(node.Url, "/v3/lease/grant"), new StringContent("""{"TTL":"60","ID":"5"}"""));
        Assert.True(granted.IsSuccessStatusCode);
        using ClientWebSocket socket = await OpenAsync(node, "/v3/lease/keepalive");
        for (int time = 0; time < 3; time++)
        {
            await SendAsync(socket, """{"ID":"5"}""");
            Assert.Equal("60", (await NextAsync(socket))["result"]!["TTL"]!.ToString());
        }
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task A_fragmented_message_is_one_request(NodeProgram program)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(folder["m1"]));
        using ClientWebSocket socket = await OpenAsync(node, "/v3/watch");
        byte[] text = Encoding.UTF8.GetBytes(Create);
        await socket.SendAsync(text.AsMemory(0, 10), WebSocketMessageType.Text, endOfMessage: false, default);
        await socket.SendAsync(text.AsMemory(10), WebSocketMessageType.Text, endOfMessage: true, default);
        Assert.Equal("7", (await NextAsync(socket))["result"]!["watch_id"]!.ToString());
    }

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task The_Bearer_subprotocol_is_echoed(NodeProgram program)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(folder["m1"]));
        using ClientWebSocket socket = await OpenAsync(node, "/v3/watch", "Bearer", "token");
        Assert.Equal("Bearer", socket.SubProtocol);
        await SendAsync(socket, Create);
        Assert.Equal("true", (await NextAsync(socket))["result"]!["created"]!.ToString());
    }

    [Fact]
    public async Task A_unary_call_returns_its_response_and_closes_the_socket()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"]));
        await PutAsync(node);
        using ClientWebSocket socket = await OpenAsync(node, "/v3/kv/range");
        await SendAsync(socket, """{"key":"YQ=="}""");
        Assert.Equal("MQ==", (await NextAsync(socket))["kvs"]![0]!["value"]!.ToString());
        await MustEndAsync(socket);
    }

    [Fact]
    public async Task An_invalid_message_ends_the_call_with_an_error()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"]));
        using ClientWebSocket socket = await OpenAsync(node, "/v3/watch");
        await SendAsync(socket, "nonsense");
        Assert.Equal("3", (await NextAsync(socket))["error"]!["code"]!.ToString());
        await MustEndAsync(socket);
    }

    private static async Task<ClientWebSocket> OpenAsync(NodeProcess node, string path, params string[] protocols)
    {
        var socket = new ClientWebSocket();
        foreach (string protocol in protocols)
            socket.Options.AddSubProtocol(protocol);
        using var timeout = new CancellationTokenSource(WaitTimeout);
        await socket.ConnectAsync(new Uri($"ws://{node.Endpoint}{path}"), timeout.Token);
        return socket;
    }

    private static async Task PutAsync(NodeProcess node)
    {
        using var http = new HttpClient();
        using var content = new StringContent("""{"key":"YQ==","value":"MQ=="}""");
        using HttpResponseMessage answer = await http.PostAsync(new Uri(node.Url, "/v3/kv/put"), content);
        Assert.True(answer.IsSuccessStatusCode);
    }

    private static async Task SendAsync(ClientWebSocket socket, string text)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        await socket.SendAsync(
            Encoding.UTF8.GetBytes(text).AsMemory(), WebSocketMessageType.Text, endOfMessage: true, timeout.Token);
    }

    private static async Task<JsonNode> NextAsync(ClientWebSocket socket)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        byte[] buffer = new byte[16 * 1024];
        int length = 0;
        ValueWebSocketReceiveResult received;
        do
        {
            received = await socket.ReceiveAsync(buffer.AsMemory(length), timeout.Token);
            Assert.Equal(WebSocketMessageType.Text, received.MessageType);
            length += received.Count;
        }
        while (!received.EndOfMessage);
        return JsonNode.Parse(buffer.AsSpan(0, length))!;
    }

    private static async Task MustEndAsync(ClientWebSocket socket)
    {
        using var timeout = new CancellationTokenSource(WaitTimeout);
        ValueWebSocketReceiveResult received = await socket.ReceiveAsync(new byte[100].AsMemory(), timeout.Token);
        Assert.Equal(WebSocketMessageType.Close, received.MessageType);
    }
}
