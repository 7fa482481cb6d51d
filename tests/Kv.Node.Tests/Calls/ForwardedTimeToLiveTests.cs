using Etcdserverpb;
using Kv.Peers;
using Kv.Replication;

namespace Kv.Node.Tests.Calls;

/// <summary>The leader in these tests has applied the index 1.</summary>
public sealed class ForwardedTimeToLiveTests
{
    private const long LeaseId = 5;

    [Fact]
    public async Task A_leader_that_has_applied_the_read_index_answers_without_a_round()
    {
        await using CallServer server = await CallServer.StartAsync();
        server.Must(new() { LeaseGrant = new() { ID = LeaseId, TTL = 60 } });

        PeerResult<LeaseTimeToLiveResponse> answer = await AskAsync(server, readIndex: 1);

        Assert.Equal(60, answer.Value!.TTL);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    public async Task A_leader_catches_up_if_the_read_index_is_missing_or_ahead(ulong readIndex)
    {
        await using CallServer server = await CallServer.StartAsync();
        Task<PeerResult<LeaseTimeToLiveResponse>> answer = AskAsync(server, readIndex);
        ReadBatch round = await server.NextRoundAsync();
        server.Must(new() { LeaseGrant = new() { ID = LeaseId, TTL = 60 } });

        round.Finish(ReadOutcome.Confirmed);

        Assert.Equal(60, (await answer).Value!.TTL);
    }

    private static Task<PeerResult<LeaseTimeToLiveResponse>> AskAsync(CallServer server, ulong readIndex) =>
        server.TtlHandler.TimeToLiveForPeerAsync(new() { ID = LeaseId }, readIndex).AsTask()
            .WaitAsync(Eventually.Deadline);
}
