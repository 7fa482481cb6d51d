using System.Text.Json.Nodes;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Gateway;

public sealed class JsonWatchResumeTests
{
    private const int Writes = 50;

    public static TheoryData<NodeProgram> Programs => [NodeProgram.Ours, NodeProgram.Etcd35];

    [Theory]
    [MemberData(nameof(Programs))]
    public async Task A_client_that_resumes_after_each_header_gets_each_event_once(NodeProgram program)
    {
        using var folder = new TempDirectory();
        await using NodeProcess node = await NodeProcess.StartAsync(program, new NodeSettings(folder["m1"]));
        using var client = new ApiClient(node.Url);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("a"), Value = ByteString.CopyFrom(new byte[50_000]) };
        for (int write = 0; write < Writes; write++)
            await client.CallAsync<PutResponse>("KV/Put", put);

        using var deadline = new CancellationTokenSource(TimeSpan.FromMinutes(2));
        var received = new List<int>();
        for (long next = 2; next < Writes + 2;)
        {
            WatchResponse response = await FirstEventsAsync(node.Url, next, deadline.Token);
            received.AddRange(response.Events.Select(change => (int)change.Kv.ModRevision));
            next = response.Header.Revision + 1;
        }

        Assert.Equal(Enumerable.Range(2, Writes), received);
    }

    private static async Task<WatchResponse> FirstEventsAsync(Uri node, long start, CancellationToken cancellationToken)
    {
        using var client = new HttpClient();
        using var request = new HttpRequestMessage(HttpMethod.Post, new Uri(node, "/v3/watch"))
        {
            Content = new StringContent($$$"""{"create_request":{"start_revision":{{{start}}},"key":"YQ=="}}"""),
        };
        using HttpResponseMessage watch =
            await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
        using var lines = new StreamReader(await watch.Content.ReadAsStreamAsync(cancellationToken));
        Assert.True(Parse(await lines.ReadLineAsync(cancellationToken)).Created);
        return Parse(await lines.ReadLineAsync(cancellationToken));
    }

    private static WatchResponse Parse(string? line) =>
        WatchResponse.Parser.ParseJson(JsonNode.Parse(line!)!["result"]!.ToJsonString());
}
