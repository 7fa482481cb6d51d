using Etcdserverpb;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Runs every kind of <see cref="WellBehavedClient"/> at every member of a cluster. Their keys and leases are
/// outside those of the hostile clients. They write about 70 MB a minute, so a long run needs compactions.</summary>
public sealed class WellBehavedClients(ITestOutputHelper output) : IDisposable
{
    private const int WatchersPerStream = 10;

    private readonly List<(string Name, WellBehavedClient Client)> _clients = [];
    private readonly LargeLease _lease = new(keyCount: 2000, keyBytes: 1000);
    private readonly CancellationTokenSource _finishing = new();
    private readonly TaskCompletionSource _failed = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private long _revision = 1;

    /// <summary>A recent revision of the store.</summary>
    public long Revision => Volatile.Read(ref _revision);

    public Task FirstFailure => _failed.Task;

    /// <summary>Stores the data and opens all connections, while the members still have descriptors for them.</summary>
    public async Task ConnectAsync(TestCluster cluster)
    {
        string leader = await cluster.LeaderAsync();
        await _lease.CreateAsync(cluster, leader);
        var publisher = new ValuePublisher(new SingleConnection(cluster.Nodes[leader]));
        _clients.Add(($"publisher at {leader}", publisher));
        foreach ((string name, NodeProcess member) in cluster.Nodes)
            _clients.AddRange(ClientsOf(member, publisher).Select(each => ($"{each.Kind} at {name}", each.Client)));
        await Task.WhenAll(_clients.Select(each => each.Client.Connection.CheckAsync()));

        var grant = new LeaseGrantRequest { ID = LeaseRenewer.LeaseId, TTL = LeaseRenewer.Ttl };
        await cluster.AskAsync<LeaseGrantResponse>(leader, "Lease/LeaseGrant", grant);
        var put = new PutRequest { Key = LeaseRenewer.Key, Lease = grant.ID };
        await cluster.AskAsync<PutResponse>(leader, "KV/Put", put);
        output.WriteLine($"{leader} leads at the start");
    }

    /// <summary>Runs the clients until each has finished a round after <paramref name="stop"/>. Prints their counts,
    /// and returns their failures.</summary>
    public async Task<string[]> RunAsync(CancellationToken stop)
    {
        using CancellationTokenRegistration slowLinks = stop.Register(_finishing.Cancel);
        using CancellationTokenRegistration goal =
            stop.Register(_clients.Select(each => each.Client).OfType<ValuePublisher>().Single().SetGoal);

        // The watchers need the publisher, and the lease needs its renewers, until the other clients have finished.
        using var othersFinished = new CancellationTokenSource();
        var groups = _clients.ToLookup(each => each.Client is ValuePublisher or LeaseRenewer);
        Task<string?[]> last =
            Task.WhenAll(groups[true].Select(each => FailureOfAsync(each.Name, each.Client, othersFinished.Token)));
        string?[] others =
            await Task.WhenAll(groups[false].Select(each => FailureOfAsync(each.Name, each.Client, stop)));
        await othersFinished.CancelAsync();
        string[] failures = [.. others.Concat(await last).OfType<string>()];
        foreach (string line in _clients.Select(each => $"{each.Name}: {each.Client}").Concat(failures))
            output.WriteLine(line);
        return failures;
    }

    public void Dispose()
    {
        _clients.ForEach(each => each.Client.Dispose());
        _finishing.Dispose();
    }

    private (string Kind, WellBehavedClient Client)[] ClientsOf(NodeProcess member, ValuePublisher publisher)
    {
        return
        [
            ("lease renewer", new LeaseRenewer(Fast(), revision => Volatile.Write(ref _revision, revision))),
            ("first watchers", new ValueWatcher(Fast(), publisher, WatchersPerStream, halfCloses: false)),
            ("second watchers", new ValueWatcher(Fast(), publisher, WatchersPerStream, halfCloses: false)),
            ("half-closed watcher", new ValueWatcher(Fast(), publisher, count: 1, halfCloses: true)),
            ("slow watcher", new ValueWatcher(Slow(), publisher, count: 1, halfCloses: false)),
            ("slow reader", new RepeatedReader<RangeResponse>(Slow(), "KV/Range", LargeLease.Range, _lease.Check)),
            ("lease lister", new RepeatedReader<LeaseTimeToLiveResponse>(
                Fast(), "Lease/LeaseTimeToLive", LargeLease.Lookup, _lease.Check)),
            ("writer", new PreviousValueWriter(Fast())),
            ("half-closing client", new HalfClosingClient(Fast())),
        ];

        SingleConnection Fast() => new(member);

        SingleConnection Slow() => new(member, socket => new SlowLink(socket, _finishing.Token));
    }

    private async Task<string?> FailureOfAsync(string name, WellBehavedClient client, CancellationToken stop)
    {
        Exception? fault =
            await Record.ExceptionAsync(() => Task.Run(() => client.RunAsync(stop), CancellationToken.None));
        if (fault is null)
            return null;
        _failed.TrySetResult();
        return $"{name} failed: {fault.Message} {fault.InnerException?.Message}";
    }
}
