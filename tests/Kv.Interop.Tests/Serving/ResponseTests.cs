using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;
using static Kv.Interop.Tests.Serving.SideBySide;

namespace Kv.Interop.Tests.Serving;

public sealed class ResponseTests
{
    [Fact]
    public Task A_json_watch_sends_one_chunk_per_message_and_ends_as_unavailable() =>
        CheckAsync(async (program, folder) =>
        {
            const string Body = """{"create_request":{"key":"aw=="}}""";
            await using NodeProcess node = await NodeProcess.StartAsync(program, Member(folder, "a"));
            using var api = new ApiClient(node.Url);
            using NetworkStream stream = Connect(node);
            await stream.WriteAsync(Encoding.ASCII.GetBytes(
                $"POST /v3/watch HTTP/1.1\r\nHost: a\r\nContent-Length: {Body.Length}\r\n\r\n{Body}"));
            using var reader = new StreamReader(stream);
            while (await reader.ReadLineAsync().WaitAsync(WaitTimeout) is { Length: > 0 })
            {
                // Skips the headers.
            }

            Assert.True((bool)(await ReadChunkAsync(reader))["result"]!["created"]!);
            foreach (int size in (int[])[10, 3000, 100_000, 1_000_000])
            {
                await PutAsync(api, "k", size);
                JsonNode value = (await ReadChunkAsync(reader))["result"]!["events"]![0]!["kv"]!["value"]!;
                Assert.Equal(size, Convert.FromBase64String((string)value!).Length);
            }

            // etcd sends this line too, but its exit can come first.
            if (!program.IsOurs)
                return;
            await node.StopAsync();
            Assert.Equal(14, (int)(await ReadChunkAsync(reader))["error"]!["code"]!);
        });

    /// <summary>gRPC clients report that as UNAVAILABLE. grpc-js reports a reset as INTERNAL.</summary>
    [Fact]
    public Task A_stop_ends_an_open_watch_with_goaway_and_an_orderly_close() => CheckAsync(async (program, folder) =>
    {
        await using NodeProcess node = await NodeProcess.StartAsync(program, Member(folder, "a"));
        using NetworkStream stream = Connect(node);
        var watch = new WatchRequest { CreateRequest = new() { Key = ByteString.CopyFromUtf8("k") } };
        await stream.WriteAsync((byte[])
        [
            .. RawHttp2.Opening(), .. RawHttp2.Call(1, "/etcdserverpb.Watch/Watch"),
            .. RawHttp2.Message(1, watch.ToByteArray(), flags: 0),
        ]);

        using var limit = new CancellationTokenSource(WaitTimeout);
        var types = new List<byte>();
        byte[] head = new byte[RawHttp2.FrameHeaderBytes];
        while (await stream.ReadAtLeastAsync(head, head.Length, throwOnEndOfStream: false, limit.Token) > 0)
        {
            await stream.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32BigEndian(head) >> 8], limit.Token);
            types.Add(head[3]);
            if (head[3] == RawHttp2.Data)
                await node.SendAsync("TERM");
        }

        Assert.Contains(RawHttp2.GoAway, types);
        Assert.DoesNotContain(RawHttp2.Reset, types);
    });

    [Fact]
    public Task The_size_in_use_drops_with_a_physical_compaction() => CheckAsync(async (program, folder) =>
    {
        await using NodeProcess node = await NodeProcess.StartAsync(program, Member(folder, "a"));
        using var api = new ApiClient(node.Url);
        for (int count = 0; count < 40; count++)
            await PutAsync(api, "k", 100_000);

        await api.CallAsync<CompactionResponse>("KV/Compact", new CompactionRequest { Revision = 41, Physical = true });
        var status = await api.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest());

        // etcd ends its read transactions in the background, so it may free the pages only with a later commit.
        for (int revision = 42; !program.IsOurs && status.DbSizeInUse > 200_000 && revision < 142; revision++)
        {
            await PutAsync(api, "small", 1);
            var again = new CompactionRequest { Revision = revision, Physical = true };
            await api.CallAsync<CompactionResponse>("KV/Compact", again);
            status = await api.CallAsync<StatusResponse>("Maintenance/Status", new StatusRequest());
        }

        Assert.InRange(status.DbSize, 4_000_000, long.MaxValue);
        Assert.InRange(status.DbSizeInUse, 100_000, 200_000);
    });

    [Fact]
    public Task The_first_scrape_is_complete_and_snapshots_have_no_header() => CheckAsync(async (program, folder) =>
    {
        await using NodeProcess node = await NodeProcess.StartAsync(program, Member(folder, "a"));
        using var http = new HttpClient();
        string page = await http.GetStringAsync(new Uri(node.Url, "/metrics"));
        foreach (int code in (int[])[200, 500, 503])
            Assert.Contains($"promhttp_metric_handler_requests_total{{code=\"{code}\"}} 0\n", page);
        if (program.IsOurs) // etcd has this metric from 3.6 on
            Assert.Matches("etcd_network_known_peers{Local=(\"\\w+\"),Remote=\\1} 1\n", page);

        using var grpc = new RawGrpc(node.Url);
        RawAnswer snapshot = await grpc.CallAsync("/etcdserverpb.Maintenance/Snapshot", [[]]);
        Assert.Null(SnapshotAnswer.Check([.. snapshot.Messages.Select(SnapshotResponse.Parser.ParseFrom)]));
    });

    /// <summary>etcd 3.5 has no streamed ranges.</summary>
    [Fact]
    public async Task A_streamed_range_is_sorted_by_a_target_without_an_order()
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(NodeProgram.Ours, Member(folder, "a"));
        using var api = new ApiClient(node.Url);
        string[] keys = [.. Enumerable.Range(0, 25).Select(index => $"k{99 - index}")];
        foreach (string key in keys)
            await PutAsync(api, key, 1);
        var request = new RangeRequest
        {
            Key = ByteString.CopyFromUtf8("k"),
            RangeEnd = ByteString.CopyFromUtf8("l"),
            SortTarget = RangeRequest.Types.SortTarget.Create,
        };

        using var grpc = new RawGrpc(node.Url);
        RawAnswer answer = await grpc.CallAsync("/etcdserverpb.KV/RangeStream", [request.ToByteArray()]);

        Assert.True(answer.Succeeded, answer.Detail);
        Assert.Equal(keys, answer.Messages
            .SelectMany(message => RangeStreamResponse.Parser.ParseFrom(message).RangeResponse.Kvs)
            .Select(pair => pair.Key.ToStringUtf8()));
    }

    [Fact]
    public Task Only_the_owner_can_read_what_a_member_creates() => CheckAsync(async (program, folder) =>
    {
        await using NodeProcess node = await NodeProcess.StartAsync(program, Member(
            folder, "a", "--data-dir=new/data", "--wal-dir=log/wal", "--auto-tls", "--peer-auto-tls",
            "--snapshot-count=2"));
        await EtcdctlAsync(node.Endpoint, "put", "k", "v");
        await EtcdctlAsync(node.Endpoint, "defrag");
        await node.StopAsync();

        Assert.True(File.Exists(folder["new/data/fixtures/client/key.pem"]));
        Assert.All(Directory.GetFileSystemEntries(folder.Path, "*", SearchOption.AllDirectories), path =>
        {
            bool isPublic = Path.GetFileName(path) == "cert.pem"
                || (!program.IsOurs && Path.GetExtension(path) == ".snap");
            string expected = Directory.Exists(path) ? "700" : isPublic ? "6.." : "600";
            Assert.Matches(expected, Convert.ToString((int)File.GetUnixFileMode(path), toBase: 8));
        });
    });

    private static NetworkStream Connect(NodeProcess node) =>
        new(RawHttp2.Connect(IPEndPoint.Parse(node.Endpoint)), ownsSocket: true);

    private static Task<PutResponse> PutAsync(ApiClient api, string key, int size) => api.CallAsync<PutResponse>(
        "KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(new byte[size]) });

    // After a large message, etcd sends the line end as a chunk of its own.
    private static async Task<JsonNode> ReadChunkAsync(StreamReader reader)
    {
        using var limit = new CancellationTokenSource(WaitTimeout);
        char[] chunk;
        do
        {
            chunk = new char[Convert.ToInt32(await reader.ReadLineAsync(limit.Token), fromBase: 16)];
            await reader.ReadBlockAsync(chunk, limit.Token);
            await reader.ReadLineAsync(limit.Token);
        }
        while (chunk is ['\n']);
        return JsonNode.Parse(new string(chunk))!;
    }
}
