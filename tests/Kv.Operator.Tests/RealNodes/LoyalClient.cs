using System.Collections.Concurrent;
using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Operator.Tests.RealNodes;

/// <summary>Writes, watches and renews a lease, all at one address and with one token. Like etcd's client, it tries
/// again after an error and resumes its watch. It never logs in again.</summary>
internal sealed class LoyalClient(CallInvoker invoker, Metadata token) : IAsyncDisposable
{
    private static readonly ByteString Held = ByteString.CopyFromUtf8("held");

    private readonly CancellationTokenSource _stop = new();
    private readonly ConcurrentQueue<(long Revision, string Key, long At)> _acknowledged = new();
    private readonly ConcurrentDictionary<long, string> _watched = new();
    private readonly ConcurrentQueue<string> _denials = new();
    private Task _running = Task.CompletedTask;
    private long _seen;
    private int _made;

    public int Writers { get; init; } = 4;

    public TimeSpan Pace { get; init; } = TimeSpan.FromMilliseconds(20);

    public int Acknowledged => _acknowledged.Count;

    public TimeSpan LongestPause
    {
        get
        {
            long[] times = [.. _acknowledged.Select(each => each.At).Order()];
            return times.Zip(times.Skip(1), Stopwatch.GetElapsedTime).Max();
        }
    }

    private CallOptions Briefly => new(token, DateTime.UtcNow.AddSeconds(1));

    public async Task StartAsync()
    {
        long lease = (await new Lease.LeaseClient(invoker).LeaseGrantAsync(new() { TTL = 15 }, token)).ID;
        _seen = (await new KV.KVClient(invoker).PutAsync(new() { Key = Held, Lease = lease }, token)).Header.Revision;
        _running = Task.WhenAll(
            Enumerable.Repeat(WriteAsync, Writers).Append(WatchAsync).Append(() => RenewAsync(lease))
                .Select(RepeatAsync));
    }

    /// <summary>Whether the watch has caught up with the given number of writes.</summary>
    public bool HasWatched(int writes) =>
        Acknowledged >= writes && Volatile.Read(ref _seen) >= _acknowledged.Take(writes).Max(each => each.Revision);

    public async Task MustHaveLostNothingAsync(int writes)
    {
        Assert.Empty(_denials);
        var client = new KV.KVClient(invoker);
        Assert.Equal(1, (await client.RangeAsync(new() { Key = Held }, token)).Count);
        RangeResponse all = await client.RangeAsync(
            new() { Key = ByteString.CopyFromUtf8("w"), RangeEnd = ByteString.CopyFromUtf8("x") }, token);
        var stored = all.Kvs.ToDictionary(each => each.ModRevision, each => each.Key.ToStringUtf8());
        Assert.All(_acknowledged.Take(writes), write => Assert.Equal(
            (write.Key, write.Key),
            (stored.GetValueOrDefault(write.Revision), _watched.GetValueOrDefault(write.Revision))));
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await _running;
        _stop.Dispose();
    }

    private async Task RepeatAsync(Func<Task> work)
    {
        using var timer = new PeriodicTimer(Pace);
        while (!_stop.IsCancellationRequested && await timer.WaitForNextTickAsync())
        {
            try
            {
                await work();
            }
            catch (RpcException exception)
            {
                if (Logins.IsRefused(exception))
                    _denials.Enqueue(exception.Status.Detail);
            }
        }
    }

    private async Task WriteAsync()
    {
        string key = $"w{Interlocked.Increment(ref _made)}";
        PutResponse put =
            await new KV.KVClient(invoker).PutAsync(new() { Key = ByteString.CopyFromUtf8(key) }, Briefly);
        _acknowledged.Enqueue((put.Header.Revision, key, Stopwatch.GetTimestamp()));
    }

    private async Task RenewAsync(long lease)
    {
        using var call = new Lease.LeaseClient(invoker).LeaseKeepAlive(Briefly);
        await call.RequestStream.WriteAsync(new() { ID = lease });
        await call.ResponseStream.MoveNext();
    }

    private async Task WatchAsync()
    {
        using var call = new Watch.WatchClient(invoker).Watch(token, cancellationToken: _stop.Token);
        await call.RequestStream.WriteAsync(new()
        {
            CreateRequest = new()
            {
                Key = ByteString.CopyFromUtf8("w"),
                RangeEnd = ByteString.CopyFromUtf8("x"),
                StartRevision = _seen + 1,
            },
        });
        while (await call.ResponseStream.MoveNext())
        {
            if (call.ResponseStream.Current.Canceled)
                _denials.Enqueue(call.ResponseStream.Current.CancelReason);
            foreach (var change in call.ResponseStream.Current.Events)
            {
                _watched[change.Kv.ModRevision] = change.Kv.Key.ToStringUtf8();
                Volatile.Write(ref _seen, change.Kv.ModRevision);
            }
        }
    }
}
