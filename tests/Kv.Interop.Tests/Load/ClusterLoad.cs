using System.Diagnostics;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Load;

/// <summary>Runs concurrent clients and a continuously renewed lease against a cluster while leaders and members
/// change. At the end, all responses must be consistent with each other.</summary>
internal sealed class ClusterLoad : IAsyncDisposable
{
    private const int Clients = 6;
    private const string KeptKey = "kept";
    private const int RevisionsKept = 100;
    private const int OutOfRange = 11;

    // The lease is renewed three times per TTL, as in clientv3.
    private const long KeptTtl = 12;
    private static readonly TimeSpan Renewal = TimeSpan.FromSeconds(KeptTtl / 3);

    private static readonly TimeSpan ExpiryMax = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Look = TimeSpan.FromMilliseconds(50);

    private readonly CancellationTokenSource _stop = new();
    private readonly LoadClient[] _clients;
    private readonly Task[] _running;
    private readonly long _lease;

    private ClusterLoad(KnownMembers members, WatchedHistory history, long lease, int watches, int seed)
    {
        Members = members;
        History = history;
        Watches = [.. Enumerable.Range(0, watches).Select(number => new HistoryWatcher(history, members, number))];
        _lease = lease;
        _clients = [.. Enumerable.Range(1, Clients)
            .Select(number => new LoadClient(number, members, history, new Random((seed * 100) + number)))];
        _running =
            [Task.Run(KeepAliveAsync), .. _clients.Select(client => Task.Run(() => client.RunAsync(_stop.Token)))];
    }

    public KnownMembers Members { get; }

    public WatchedHistory History { get; }

    /// <summary>Watch number n starts on member number n.</summary>
    public IReadOnlyList<HistoryWatcher> Watches { get; }

    public int Answered => _clients.Sum(client => client.Answered);

    public static async Task<ClusterLoad> StartAsync(IEnumerable<NodeProcess> nodes, int watches, int seed)
    {
        var members = new KnownMembers(nodes);
        LeaseGrantResponse lease =
            await members.AskAsync<LeaseGrantResponse>(0, "Lease/LeaseGrant", new LeaseGrantRequest { TTL = KeptTtl });
        var put = new PutRequest { Key = ByteString.CopyFromUtf8(KeptKey), Lease = lease.ID };
        PutResponse first = await members.AskAsync<PutResponse>(0, "KV/Put", put);
        return new ClusterLoad(members, new WatchedHistory(first.Header.Revision), lease.ID, watches, seed);
    }

    /// <summary>Runs the load for this long. Throws immediately if a client fails.</summary>
    public async Task GoOnAsync(TimeSpan time)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (Stopwatch.GetElapsedTime(start) < time)
        {
            if (_running.FirstOrDefault(each => each.IsFaulted) is { } failed)
                await failed;
            await timer.WaitForNextTickAsync();
        }
    }

    /// <summary>Compacts most of the history that all watchers have received.</summary>
    /// <returns>A revision written after the compaction.</returns>
    public async Task<long> CompactAsync()
    {
        long revision = Watches.Min(watch => watch.Seen) - RevisionsKept;
        try
        {
            if (revision > History.First)
            {
                await Members.AskAsync<CompactionResponse>(
                    0, "KV/Compact", new CompactionRequest { Revision = revision });
            }
        }
        catch (ApiException refusal) when (refusal.Code == OutOfRange)
        {
            // Already compacted: the first response was lost and the request was retried.
        }

        var put = new PutRequest { Key = ByteString.CopyFromUtf8("compacted") };
        return (await Members.AskAsync<PutResponse>(0, "KV/Put", put)).Header.Revision;
    }

    /// <summary>Stops the load, waits for leases to expire and watchers to catch up, then verifies all responses.
    /// </summary>
    public async Task MustBeConsistentAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        RangeRequest expiring = KeysUnder(LoadClient.Expiring);
        RangeResponse last = await UntilAsync(expiring, answer => answer.Count == 0, "leases have expired");
        RangeResponse kept = await UntilAsync(
            KeysUnder(KeptKey),
            _ => Watches.All(watch => watch.Seen >= last.Header.Revision),
            "watchers were told of all");
        Assert.True(
            kept.Kvs is [{ Version: 1 }], $"the key of a lease that was kept alive: {kept}\n{Members.Refusals}");
        History.MustBeTrue();
        Members.MustBeExcused();
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        foreach (HistoryWatcher watch in Watches)
            await watch.DisposeAsync();
        _stop.Dispose();
        Members.Dispose();
    }

    private async Task KeepAliveAsync()
    {
        long renewed = 0;
        using var timer = new PeriodicTimer(Look);
        for (int member = 0; !_stop.IsCancellationRequested; await timer.WaitForNextTickAsync(CancellationToken.None))
        {
            if (renewed != 0 && Stopwatch.GetElapsedTime(renewed) < Renewal)
                continue;
            LeaseKeepAliveResponse answer = await Members.AskAsync<LeaseKeepAliveResponse>(
                member++, "Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = _lease });
            if (answer.TTL != KeptTtl)
                History.Fail($"a lease of {KeptTtl} s that is kept alive: {answer}");
            renewed = Stopwatch.GetTimestamp();
        }
    }

    private async Task<RangeResponse> UntilAsync(RangeRequest range, Func<RangeResponse, bool> condition, string what)
    {
        long start = Stopwatch.GetTimestamp();
        using var timer = new PeriodicTimer(Look);
        while (true)
        {
            RangeResponse answer = await Members.AskAsync<RangeResponse>(0, "KV/Range", range);
            if (condition(answer))
                return answer;
            Assert.True(Stopwatch.GetElapsedTime(start) < ExpiryMax, $"not within {ExpiryMax}: {what}: {answer}");
            await timer.WaitForNextTickAsync();
        }
    }

    private static RangeRequest KeysUnder(string prefix) => new()
    {
        Key = ByteString.CopyFromUtf8(prefix),
        RangeEnd = ByteString.CopyFromUtf8(prefix + "~"),
    };
}
