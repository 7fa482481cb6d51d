using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Benchmarks.Measurements;

namespace Kv.Benchmarks.Loads;

/// <summary>Grants leases with one key each, which all expire in the last second of the warm-up. From then on it
/// measures the latency of puts, and reports the rate at which the keys disappear as its items.</summary>
public sealed class ExpiryLoad(LoadOptions options, Connections connections)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(20);

    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly KV.KVClient _kv = new(connections.Of(0));
    private long _granted;

    private TimeSpan UntilExpiry => options.Warmup - Stopwatch.GetElapsedTime(_start);

    public async Task<RunResult> RunAsync()
    {
        LoadOptions grants = options with { Total = options.Watchers, Rate = 0, Warmup = default };
        RunResult granted = await new LoadRun(grants).RunAsync("lease-expiry", GrantOneAsync);
        if (granted.Errors > 0)
            return granted;
        if (UntilExpiry < TimeSpan.FromSeconds(2))
            return granted with { Errors = 1, FirstError = "The grants took too long. Raise --warmup." };

        LoadOptions puts = options with
        {
            Warmup = UntilExpiry - TimeSpan.FromSeconds(1),
            Duration = options.Duration - Stopwatch.GetElapsedTime(_start),
        };
        Task<RunResult> putting = new KvLoads(puts, connections).PutAsync();
        double perSecond = await MeasureExpiryAsync(putting);
        RunResult result = await putting;
        return result with { What = granted.What, Items = (long)(perSecond * result.Elapsed.TotalSeconds) };
    }

    private async Task GrantOneAsync(int client, Random random)
    {
        long id = Interlocked.Increment(ref _granted);
        await new Lease.LeaseClient(connections.Of(client)).LeaseGrantAsync(
            new LeaseGrantRequest { ID = id, TTL = (long)UntilExpiry.TotalSeconds });
        await _kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8($"leased/{id}"), Lease = id });
    }

    // Measures from the last poll that finds all keys until none is left or the puts end.
    private async Task<double> MeasureExpiryAsync(Task putting)
    {
        var count = new RangeRequest
        {
            Key = ByteString.CopyFromUtf8("leased/"),
            RangeEnd = ByteString.CopyFromUtf8("leased0"),
            CountOnly = true,
        };
        using var timer = new PeriodicTimer(PollInterval);
        long from = Stopwatch.GetTimestamp();
        long left = _granted;
        while (left > 0 && !putting.IsCompleted && await timer.WaitForNextTickAsync())
        {
            left = (await _kv.RangeAsync(count)).Count;
            if (left == _granted)
                from = Stopwatch.GetTimestamp();
        }

        return (_granted - left) / Stopwatch.GetElapsedTime(from).TotalSeconds;
    }
}
