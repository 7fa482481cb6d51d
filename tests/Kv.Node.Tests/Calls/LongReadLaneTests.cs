using System.Collections.Concurrent;
using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Node.Tests.Store;
using Kv.Server.Calls;
using Kv.Store;
using Kv.Store.Watching;

namespace Kv.Node.Tests.Calls;

/// <summary>Tests that one client's long reads hold up neither the thread pool nor the reads of others.</summary>
public sealed class LongReadLaneTests
{
    [Fact]
    public async Task A_read_does_not_wait_for_all_reads_of_another_connection()
    {
        int few = (2 * Environment.ProcessorCount) + 4;
        var lane = new LongReadLane();
        using var permits = new SemaphoreSlim(0);
        Task[] flood =
        [
            .. Enumerable.Range(0, 10 * few)
                .Select(_ => lane.RunAsync(() => permits.Wait(Eventually.Deadline), "flood", default)),
        ];
        Task other = lane.RunAsync(() => true, "other", default);

        permits.Release(few);
        await other.WaitAsync(Eventually.Deadline);

        Assert.False(flood[^1].IsCompleted);
        permits.Release(flood.Length);
        await Task.WhenAll(flood);
    }

    [Fact]
    public async Task A_large_revision_is_measured_outside_the_thread_pool()
    {
        ConcurrentQueue<bool> inPool = [];
        await using WatchServer server = await WatchServer.StartAsync(
            WatchLimits.Default with { RevisionBytesMax = 1000 }, history => new ObservedHistory(history, inPool));
        using ClientChannel channel = server.Connect();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call = new Watch.WatchClient(channel).Watch();
        await call.RequestStream.WriteAsync(new() { CreateRequest = new() { Key = "key".Bytes() } });
        Assert.True(await call.ResponseStream.MoveNext());

        server.Put("key", new string('v', 100_000));

        Assert.True(await call.ResponseStream.MoveNext().WaitAsync(Eventually.Deadline));
        Assert.Equal(100_000, Assert.Single(call.ResponseStream.Current.Events).Kv.Value.Length);
        Assert.False(inPool.First());
    }

    private sealed class ObservedHistory(IHistory history, ConcurrentQueue<bool> inPool) : IHistory
    {
        public long CurrentRevision => history.CurrentRevision;

        public long CompactRevision => history.CompactRevision;

        public long ReadChanges(long fromRevision, int revisionsMax, int bytesMax, IHistorySink sink) =>
            history.ReadChanges(fromRevision, revisionsMax, bytesMax, sink);

        public void ReadRevision(Revision from, IRevisionSink sink)
        {
            inPool.Enqueue(Thread.CurrentThread.IsThreadPoolThread);
            history.ReadRevision(from, sink);
        }

        public bool TryGetAt(ReadOnlySpan<byte> key, long revision, out ReadOnlyMemory<byte> keyValue) =>
            history.TryGetAt(key, revision, out keyValue);
    }
}
