using Etcdserverpb;
using Grpc.Core;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Loads;

/// <summary>Sends puts while watch streams that cover the whole history are open but never read.</summary>
public sealed class UnreadLoad(LoadOptions options, Connections connections)
{
    public async Task<RunResult> RunAsync()
    {
        (var start, var end) = KeySpace.All;
        var create = new WatchCreateRequest { Key = start, RangeEnd = end, StartRevision = 1 };
        var streams = new List<AsyncDuplexStreamingCall<WatchRequest, WatchResponse>>();
        for (int index = 0; index < options.Watchers; index++)
        {
            streams.Add(new Watch.WatchClient(connections.Of(index)).Watch());
            await streams[^1].RequestStream.WriteAsync(new WatchRequest { CreateRequest = create });
            await streams[^1].ResponseStream.MoveNext(CancellationToken.None); // the confirmation
        }

        RunResult result = await new KvLoads(options, connections).PutAsync();
        streams.ForEach(stream => stream.Dispose());
        return result with { What = "unread" };
    }
}
