using System.Globalization;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Hostile;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Gateway;

/// <summary>JSON gateway clients must not be able to pin more of a node's memory than gRPC clients.</summary>
public sealed class GatewayLoadTests
{
    private const string Held = "kv_node_bytes_in_flight";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task A_large_range_response_is_never_fully_buffered()
    {
        const int Keys = 200;
        const int ValueBytes = 1 << 20;
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"])
        {
            Extra = ["--unsafe-no-fsync"],
        });
        using (var api = new ApiClient(node.Url))
        {
            var put = new PutRequest { Value = ByteString.CopyFrom(new byte[ValueBytes]) };
            for (int key = 0; key < Keys; key++)
            {
                put.Key = ByteString.CopyFromUtf8(key.ToString(CultureInfo.InvariantCulture));
                await api.CallAsync<PutResponse>("KV/Put", put);
            }
        }

        long before = NodeResourceUsage.Of(node).MemoryBytes;
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(node.Url, "/v3/kv/range"))
        {
            Content = new StringContent("""{"key":"AA==","range_end":"AA=="}"""),
        };
        using HttpResponseMessage response =
            await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
        using Stream body = await response.Content.ReadAsStreamAsync();
        byte[] piece = new byte[1 << 20];
        long length = 0;
        long held = 0;
        string end = "";
        while (await body.ReadAtLeastAsync(piece, piece.Length, throwOnEndOfStream: false) is > 0 and int read)
        {
            length += read;
            held = Math.Max(held, NodeResourceUsage.Of(node).MemoryBytes - before);
            end = (end + Encoding.ASCII.GetString(piece, 0, read))[^32..];
        }

        Assert.EndsWith($$"""}],"count":"{{Keys}}"}""", end, StringComparison.Ordinal);
        Assert.InRange(length, Keys * (ValueBytes * 4L / 3), long.MaxValue);
        Assert.InRange(held, long.MinValue, Keys * (long)ValueBytes / 2);
    }

    [Fact]
    public async Task Large_values_inside_a_nested_transaction_arrive_whole()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"]));
        using var api = new ApiClient(node.Url);
        var random = new Random(1);
        byte[][] values = [.. ((int[])[1_000_001, 5, 16_385, 70_000]).Select(bytes => new byte[bytes])];
        for (int key = 0; key < values.Length; key++)
        {
            random.NextBytes(values[key]);
            var put = new PutRequest { Key = ByteString.CopyFrom((byte)key), Value = ByteString.CopyFrom(values[key]) };
            await api.CallAsync<PutResponse>("KV/Put", put);
        }

        const string Delete = """{"request_delete_range":{"key":"AA==","range_end":"AA==","prev_kv":true}}""";
        using var client = new HttpClient { Timeout = WaitTimeout };
        using var txn = new StringContent(
            $$$"""{"success":[{"request_txn":{"success":[{{{Delete}}}]}},{"request_put":{"key":"AA=="}}]}""");
        using HttpResponseMessage response = await client.PostAsync(new Uri(node.Url, "/v3/kv/txn"), txn);

        JsonNode responses = JsonNode.Parse(await response.Content.ReadAsStringAsync())!["responses"]!;
        JsonNode rows = responses[0]!["response_txn"]!["responses"]![0]!["response_delete_range"]!["prev_kvs"]!;
        Assert.Equal(values, rows.AsArray().Select(row => Convert.FromBase64String((string)row!["value"]!)));
        Assert.NotNull(responses[1]!["response_put"]);
    }

    [Fact]
    public async Task Incomplete_request_bodies_count_toward_the_in_flight_limit()
    {
        const int Sent = 2_000_000;
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(folder["m1"])
        {
            Extra = ["--max-bytes-in-flight", "3000000"],
        });
        string text = "{\"value\":\"" + new string('a', Sent);
        using (var socket = new TcpClient())
        {
            string[] address = node.Endpoint.Split(':');
            await socket.ConnectAsync(address[0], int.Parse(address[1], CultureInfo.InvariantCulture));
            string head = $"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: {text.Length + 1}\r\n\r\n";
            await socket.GetStream().WriteAsync(Encoding.ASCII.GetBytes(head + text));
            await Processes.Metrics.WaitForAsync(node.Url, Held, text.Length);

            using var client = new HttpClient { Timeout = WaitTimeout };
            using var content = new StringContent(text + "\"}");
            using HttpResponseMessage refused = await client.PostAsync(new Uri(node.Url, "/v3/kv/put"), content);
            Assert.Equal(429, (int)refused.StatusCode);
            Assert.Contains("etcdserver: too many requests", await refused.Content.ReadAsStringAsync());
        }

        await Processes.Metrics.WaitForAsync(node.Url, Held, 0);
    }
}
