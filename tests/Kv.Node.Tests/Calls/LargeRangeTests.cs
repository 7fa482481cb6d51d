using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Files;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests large ranges, which are streamed from the store's pages and pin them until they are sent.</summary>
public sealed class LargeRangeTests
{
    private const int Keys = 30;

    private static readonly RangeRequest All = new()
    {
        Key = "k".Bytes(),
        RangeEnd = "l".Bytes(),
        Serializable = true,
    };

    [Theory]
    [InlineData("Range")]
    [InlineData("RangeStream")]
    public async Task A_stalled_client_does_not_pin_a_read_transaction(string method)
    {
        var time = new ManualTime();
        await using CallServer server = await CallServer.StartAsync(connectionTime: time);
        Fill(server);
        using var http = new HttpClient(new SocketsHttpHandler { InitialHttp2StreamWindowSize = 65_535 });
        using HttpRequestMessage request = Grpc.Wire.Request(
            $"{server.Address}/etcdserverpb.KV/{method}", Grpc.Wire.Frame(All.ToByteArray()));
        using HttpResponseMessage response = await http.SendAsync(
            request, HttpCompletionOption.ResponseHeadersRead, TestContext.Current.CancellationToken);

        // A commit gives the store a new read transaction, so only the client's call holds the old one.
        server.World.Put("a");
        server.World.Store.Backend.ForceCommit();
        await time.AdvanceUntilAsync(
            TimeSpan.FromSeconds(30),
            () => server.World.Store.Backend.OpenReadCount == 1,
            "only the newest view is held");
    }

    [Fact]
    public async Task A_reading_client_receives_the_whole_range()
    {
        await using CallServer server = await CallServer.StartAsync();
        Fill(server);
        RangeResponse answer = await server.KeyValues.RangeAsync(All);
        Assert.Equal(Keys, answer.Kvs.Count);
    }

    [Fact]
    public async Task Corruption_found_by_a_call_is_also_reported_to_the_node()
    {
        await using CallServer server = await CallServer.StartAsync();
        Fill(server);
        Backend backend = server.World.Store.Backend;
        RowSummary first = backend.File.Rows.Read().First();
        backend.Prune(new PrunedRows(backend.File, [first], Finished: null, static () => { }));
        server.World.Put("a");
        backend.ForceCommit();

        await Assert.ThrowsAsync<RpcException>(() => server.KeyValues.RangeAsync(All).ResponseAsync);
        Assert.IsType<CorruptDataException>(await server.Damage.WaitAsync(Eventually.Deadline));
    }

    private static void Fill(CallServer server)
    {
        for (int number = 0; number < Keys; number++)
            server.World.Put($"k{number:d3}", new string('v', 100_000));
        server.World.Store.Backend.ForceCommit();
    }
}
