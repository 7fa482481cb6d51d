using Etcdserverpb;
using Google.Protobuf;
using Kv.Client;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using V3electionpb;

namespace Kv.Interop.Tests.Coordination;

/// <summary>A single node, with clients for its services.</summary>
internal sealed class CoordinationNode : IAsyncDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(10);

    private readonly TempDirectory _folder = new();
    private NodeProcess _process = null!;
    private ClientChannel _channel = null!;

    public V3lockpb.Lock.LockClient Locks => new(_channel);

    public Election.ElectionClient Elections => new(_channel);

    private KV.KVClient Keys => new(_channel);

    private Lease.LeaseClient Leases => new(_channel);

    public static async Task<CoordinationNode> StartAsync(NodeProgram program)
    {
        var node = new CoordinationNode();
        node._process = await NodeProcess.StartAsync(program, new NodeSettings(node._folder["m1"]));
        node._channel = new ClientChannel(node._process.Url);
        return node;
    }

    /// <summary>Grants leases with these IDs and a TTL longer than the test.</summary>
    public async Task GrantAsync(params long[] leases)
    {
        foreach (long lease in leases)
            await Leases.LeaseGrantAsync(new LeaseGrantRequest { ID = lease, TTL = 600 });
    }

    public async Task RevokeAsync(long lease) =>
        await Leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = lease });

    /// <summary>The keys of a lock or election, oldest first.</summary>
    public async Task<string[]> KeysAsync(string name)
    {
        RangeResponse response = await Keys.RangeAsync(new RangeRequest
        {
            Key = ByteString.CopyFromUtf8(name + "/"),
            RangeEnd = ByteString.CopyFromUtf8(name + "0"),
            SortTarget = RangeRequest.Types.SortTarget.Create,
        });
        return [.. response.Kvs.Select(kv => kv.Key.ToStringUtf8())];
    }

    /// <summary>Waits until the lock or election has exactly these keys.</summary>
    public async Task UntilKeysAsync(string name, params string[] keys)
    {
        using var deadline = new CancellationTokenSource(WaitTimeout);
        using var timer = new PeriodicTimer(Look);
        while (!(await KeysAsync(name)).SequenceEqual(keys))
            await timer.WaitForNextTickAsync(deadline.Token);
    }

    /// <summary>Awaits a task with a timeout.</summary>
    public static Task<T> SoonAsync<T>(Task<T> task) => task.WaitAsync(WaitTimeout);

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _process.DisposeAsync();
        _folder.Dispose();
    }
}
