// An application of dotnet-etcd. See ../README.md.
using dotnet_etcd;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using V3Lockpb;

const int Ttl = 20;
string name = args[0];
long revision = 1;
using var idle = new ManualResetEventSlim();
using EtcdClient client = Connect();

long lease = client.LeaseGrant(new LeaseGrantRequest { TTL = Ttl }).ID;
long lockLease = client.LeaseGrant(new LeaseGrantRequest { TTL = Ttl }).ID;
client.Put(new PutRequest { Key = ByteString.CopyFromUtf8($"/leases/{name}"), Lease = lease });
client.Lock(new LockRequest { Name = ByteString.CopyFromUtf8($"/locks/{name}"), Lease = lockLease });
await Task.WhenAll(
    RetryAsync(() => client.LeaseKeepAlive(lease, CancellationToken.None), "lost lease"),
    RetryAsync(() => client.LeaseKeepAlive(lockLease, CancellationToken.None), "lost lock"),
    RetryAsync(WatchAsync, "stopped watching"));

// The library would resume a watch with a token that the restarted member has forgotten, so tokens are not kept long.
EtcdClient Connect() => new(
    string.Join(',', args[1..].Select(host => $"http://{host}")),
    "app",
    "secret",
    tokenCacheDuration: TimeSpan.FromMilliseconds(100));

async Task WatchAsync()
{
    using EtcdClient watching = Connect();
    var ended = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
    var create = new WatchCreateRequest
    {
        Key = ByteString.CopyFromUtf8("/events/"),
        RangeEnd = ByteString.CopyFromUtf8("/events0"),
        StartRevision = revision,
    };
    await watching.WatchAsync(new WatchRequest { CreateRequest = create }, (WatchResponse response) =>
    {
        foreach (Mvccpb.Event change in response.Events)
            OnPut(change.Kv);
        if (response.Canceled)
            ended.TrySetResult(response.CancelReason);
    });
    Console.WriteLine($"reopened {await ended.Task}");
    throw new EndOfStreamException();
}

void OnPut(Mvccpb.KeyValue pair)
{
    string key = pair.Key.ToStringUtf8();
    revision = pair.ModRevision + 1;
    Console.WriteLine(key);
    if (key.EndsWith("slow", StringComparison.Ordinal))
        idle.Wait(TimeSpan.FromMilliseconds(10));
    if (key.EndsWith("mark", StringComparison.Ordinal))
        _ = RetryAsync(() => client.PutAsync($"/replies/{name}", key), $"replied {key}");
}

async Task RetryAsync(Func<Task> action, string done)
{
    using var pause = new PeriodicTimer(TimeSpan.FromMilliseconds(200));
    do
    {
        try
        {
            await action();
            Console.WriteLine(done);
            return;
        }
        catch (Exception error) when (error is RpcException or HttpRequestException or SystemException)
        {
            Console.Error.WriteLine(error.Message);
        }
    }
    while (await pause.WaitForNextTickAsync());
}
