using Grpc.Core;
using Kv.Node.Tests.Apply;
using Kv.Node.Tests.Replication;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Leaders;
using Kv.Store;

namespace Kv.Node.Tests.Membership;

/// <summary>Tests that requests to the leader are retried until they get a response.</summary>
public sealed class LeaderForwarderTests : IDisposable
{
    private static readonly ClusterMember Leader = MemberSetup.Member(ApplyHarness.MemberId);

    private readonly ReplicaView _view = new();

    private readonly ApplyHarness _world = new();

    public static TheoryData<Exception> Faults =>
        [new HttpRequestException("refused"), new TaskCanceledException("not connected in time")];

    public LeaderForwarderTests()
    {
        byte[] leader = MemberJson.Encode(Leader);
        Assert.Equal(KvError.None, _world.Store.Members.Apply(MemberChange.AddVoter, Leader.Id, leader));
        _view.OnSoftState(new SoftState(new NodeId(Leader.Id), RaftRole.Follower), term: 1, leaderChanged: true);
    }

    [Theory]
    [MemberData(nameof(Faults))]
    public async Task A_failed_call_to_the_leader_is_retried(Exception fault)
    {
        int asked = 0;
        string answer = await Calls(Eventually.Deadline).AskAsync<string>(
            () => throw new InvalidOperationException("It does not lead."),
            (url, _) => asked++ == 0 ? throw fault : Task.FromResult<string?>(url.ToString()),
            connection: this,
            CancellationToken.None);
        Assert.Equal(2, asked);
        Assert.Equal(new Uri(Leader.PeerUrls[0]).ToString(), answer);
    }

    /// <summary>The old leader may be paused, so its host accepts the request but no response ever comes.</summary>
    [Fact]
    public async Task A_leader_change_ends_the_wait_for_the_former_leader()
    {
        Task<string> answer = Calls(Eventually.Deadline).AskAsync<string>(
            () => Task.FromResult<string?>("here"),
            (_, given) => new TaskCompletionSource<string?>().Task.WaitAsync(given),
            connection: this,
            CancellationToken.None);
        Assert.False(answer.IsCompleted);

        _view.OnSoftState(new SoftState(new NodeId(Leader.Id + 1), RaftRole.Leader), term: 2, leaderChanged: true);
        Assert.Equal("here", await answer.WaitAsync(Eventually.Deadline / 2));
    }

    [Fact]
    public async Task A_flood_on_one_connection_leaves_room_for_another()
    {
        LeaderForwarder forwarder = Calls(Eventually.Deadline);
        var released = new TaskCompletionSource<string?>();
        Task<string> AskAsync(object connection, Task<string?> response) =>
            forwarder.AskAsync(() => response, (_, _) => response, connection, CancellationToken.None);
        Task<string>[] flood = [.. Enumerable.Range(0, 1000).Select(_ => AskAsync(this, released.Task))];

        Assert.Equal("other", await AskAsync(new object(), Task.FromResult<string?>("other")));

        Assert.DoesNotContain(flood, call => call.IsCompleted);
        released.SetResult("flood");
        await Task.WhenAll(flood);
    }

    [Fact]
    public async Task A_call_to_the_leader_times_out()
    {
        RpcException thrown = await Assert.ThrowsAsync<RpcException>(() => Calls(TimeSpan.FromMilliseconds(10))
            .AskAsync<string>(
                () => throw new InvalidOperationException("It does not lead."),
                (_, cancellationToken) => new TaskCompletionSource<string?>().Task.WaitAsync(cancellationToken),
                connection: this,
                CancellationToken.None));
        Assert.Equal("etcdserver: request timed out", thrown.Status.Detail);
    }

    public void Dispose() => _world.Dispose();

    private LeaderForwarder Calls(TimeSpan timeout) =>
        new(_view, _world.Store.Members, peers: null!, TimeProvider.System, timeout);
}
