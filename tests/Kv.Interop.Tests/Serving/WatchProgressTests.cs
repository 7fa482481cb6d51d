using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Testing;

namespace Kv.Interop.Tests.Serving;

public sealed class WatchProgressTests
{
    private const long Current = 1;
    private const long Future = 2;
    private const long AllWatchers = -1;

    /// <summary>etcd does not answer the second request.</summary>
    [Fact]
    public async Task A_progress_request_is_answered_beside_a_watcher_from_a_future_revision()
    {
        using var directory = new TempDirectory();
        await using NodeProcess node =
            await NodeProcess.StartAsync(NodeProgram.Ours, new NodeSettings(directory["m1"]));
        using var connection = new SingleConnection(node);
        using OpenCall call = connection.Open("Watch/Watch");

        Assert.True((await AskAsync(call, Create(Current, startRevision: 0))).Created);
        await MustReportProgressAsync(call);
        Assert.True((await AskAsync(call, Create(Future, startRevision: 1000))).Created);
        await MustReportProgressAsync(call);
    }

    private static WatchRequest Create(long id, long startRevision) => new()
    {
        CreateRequest = new WatchCreateRequest
        {
            Key = ByteString.CopyFromUtf8($"k{id}"),
            WatchId = id,
            StartRevision = startRevision,
        },
    };

    private static async Task MustReportProgressAsync(OpenCall call)
    {
        WatchResponse response = await AskAsync(call, new WatchRequest { ProgressRequest = new() });
        Assert.True(response is { WatchId: Current or AllWatchers, Created: false, Canceled: false }, $"{response}");
        Assert.Empty(response.Events);
        Assert.Equal(1, response.Header.Revision);
    }

    private static async Task<WatchResponse> AskAsync(OpenCall call, WatchRequest request)
    {
        using var deadline = new CancellationTokenSource(TimeSpan.FromSeconds(60));
        await call.SendAsync(request, deadline.Token);
        return await call.ReadAsync<WatchResponse>(deadline.Token);
    }
}
