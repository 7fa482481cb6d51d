using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Clusters;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.WellBehaved;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Overload;

/// <summary>Lists the keys of a large lease at a follower. The members have the heaps of 512 MiB containers.
/// <c>KV_LEASE_MB</c> sets the size of the lease that many clients list.</summary>
[Collection(MeasuredCollection.Name)]
public sealed class LeaseKeysTests
{
    private const string Lookup = "Lease/LeaseTimeToLive";

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task A_follower_lists_twelve_thousand_keys()
    {
        await using TestCluster cluster = await StartAsync();
        var lease = new LargeLease(keyCount: 12_000, keyBytes: 100);
        string leader = await cluster.LeaderAsync();
        await lease.CreateAsync(cluster, leader);

        using var client = new ApiClient(FollowerOf(cluster, leader).Url);
        lease.Check(await client.CallAsync<LeaseTimeToLiveResponse>(Lookup, LargeLease.Lookup));
    }

    [Fact]
    [OutsideGate("It is a test under load. The gate runs one such lookup.")]
    public async Task Seventy_lookups_at_a_follower_are_answered_and_the_leader_rejects_no_put()
    {
        const int KeyBytes = 5000;
        int megabytes = TestScale.Of("KV_LEASE_MB", 20);
        await using TestCluster cluster = await StartAsync();
        var lease = new LargeLease(megabytes * 1_000_000 / KeyBytes, KeyBytes);
        string leader = await cluster.LeaderAsync();
        await lease.CreateAsync(cluster, leader);
        NodeProcess follower = FollowerOf(cluster, leader);

        using var deadline = new CancellationTokenSource(WaitTimeout * Math.Max(1, megabytes / 20.0));
        Task<int[]> lengths = Task.WhenAll(Enumerable.Range(0, 70).Select(_ => SkimAsync(follower, deadline.Token)));
        Exception? fault = await Record.ExceptionAsync(async () =>
        {
            await PutUntilAsync(cluster.Nodes[leader], lengths, deadline.Token);
            Assert.All(await lengths, length => Assert.InRange(length, megabytes * 1_000_000, int.MaxValue));
        });
        await deadline.CancelAsync();
        Assert.All(cluster.Nodes.Values, member => Assert.False(member.HasExited, member.Output));
        Assert.True(fault is null, $"A put failed, or a lookup got no whole response in time: {fault}");
        Assert.All(cluster.Nodes.Values, member => Assert.DoesNotMatch("OutOfMemory|nearly full", member.Output));

        using var client = new ApiClient(follower.Url);
        lease.Check(await client.CallAsync<LeaseTimeToLiveResponse>(Lookup, LargeLease.Lookup));
    }

    // The long election timeout keeps the leader in office on a busy machine.
    private static Task<TestCluster> StartAsync() => TestCluster.StartAsync(
        [NodeProgram.Ours, NodeProgram.Ours, NodeProgram.Ours],
        settings => MemberContainer.LimitHeap(settings, 512 << 20) with
        {
            Extra = ["--election-timeout=3000", "--heartbeat-interval=300", "--unsafe-no-fsync"],
        });

    private static NodeProcess FollowerOf(TestCluster cluster, string leader) =>
        cluster.Nodes.First(each => each.Key != leader).Value;

    private static async Task<int> SkimAsync(NodeProcess member, CancellationToken cancellationToken)
    {
        using var connection = new SingleConnection(member);
        return await Refusals.RetryAsync(
            async () =>
            {
                using OpenCall call = connection.Start(Lookup, LargeLease.Lookup);
                return await call.SkimAsync(ending: default, cancellationToken);
            },
            error => Refusals.IsAllowed(member.Program, error),
            cancellationToken);
    }

    private static async Task PutUntilAsync(NodeProcess member, Task end, CancellationToken cancellationToken)
    {
        using var connection = new SingleConnection(member);
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("other"), Value = NumberedValue.Of(1, 1000) };
        while (!end.IsCompleted && await timer.WaitForNextTickAsync(cancellationToken))
        {
            // A timeout on a busy machine is no fault of the member.
            await Refusals.RetryAsync(
                () => connection.CallAsync<PutResponse>("KV/Put", put, cancellationToken),
                error => Refusals.IsAllowed(member.Program, error) && !Refusals.IsBeforeLog(error),
                cancellationToken);
        }
    }
}
