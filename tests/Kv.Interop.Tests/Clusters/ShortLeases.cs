using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Many short leases, each with a key, that a client keeps alive at one member.</summary>
public sealed class ShortLeases : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(200);

    private readonly ApiClient _client;
    private long[] _ids = [];

    private ShortLeases(Uri node) => _client = new ApiClient(node);

    public static TimeSpan Ttl { get; } = TimeSpan.FromSeconds(3);

    public static async Task<ShortLeases> GrantAsync(Uri node, int count)
    {
        var leases = new ShortLeases(node);

        // Grant concurrently, or the first lease would expire before the last is granted.
        leases._ids = await Task.WhenAll(Enumerable.Range(0, count).Select(leases.GrantAsync));
        return leases;
    }

    /// <summary>Keeps all leases alive for the given time, across leader changes. Fails if a lease or its key
    /// disappears.</summary>
    public async Task KeepForAsync(TimeSpan time)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(Interval);
        while (Stopwatch.GetElapsedTime(start) < time)
        {
            long[] left = await Task.WhenAll(_ids.Select(KeepAsync));
            Assert.All(left, static ttl => Assert.Equal(Ttl.TotalSeconds, ttl));
            await timer.WaitForNextTickAsync();
        }

        RangeResponse response = await _client.CallAsync<RangeResponse>("KV/Range", new RangeRequest
        {
            Key = ByteString.CopyFromUtf8("short/"),
            RangeEnd = ByteString.CopyFromUtf8("short0"),
            CountOnly = true,
        });
        Assert.Equal(_ids.Length, response.Count);
    }

    public void Dispose() => _client.Dispose();

    private async Task<long> GrantAsync(int number)
    {
        var request = new LeaseGrantRequest { TTL = (long)Ttl.TotalSeconds };
        LeaseGrantResponse granted = await _client.CallAsync<LeaseGrantResponse>("Lease/LeaseGrant", request);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8($"short/{number}"), Lease = granted.ID };
        await _client.CallAsync<PutResponse>("KV/Put", put);
        return granted.ID;
    }

    private async Task<long> KeepAsync(long id) =>
        (await _client.CallAsync<LeaseKeepAliveResponse>(
            "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = id })).TTL;
}
