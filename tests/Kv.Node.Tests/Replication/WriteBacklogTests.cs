using Kv.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests the limit on pending proposals.</summary>
public sealed class WriteBacklogTests
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(5);

    private readonly ManualTime _time = new();

    [Fact]
    public void The_backlog_limit_follows_the_measured_throughput()
    {
        var backlog = new WriteBacklog(WaitTimeout, _time);
        Assert.Equal(WriteBacklog.AlwaysMax, backlog.WaitingMax);
        ComeThrough(backlog, count: 25_600, TimeSpan.FromSeconds(1));
        Assert.Equal(5 * 25_600, backlog.WaitingMax);

        Assert.Equal(5 * 25_600, Fill(backlog));
        Assert.Equal(1, backlog.Refused);
        backlog.End();
        Assert.True(backlog.TryBegin());
    }

    [Fact]
    public void The_backlog_limit_has_a_minimum()
    {
        var backlog = new WriteBacklog(WaitTimeout, _time);
        ComeThrough(backlog, count: 256, TimeSpan.FromSeconds(100));
        Assert.Equal(WriteBacklog.AlwaysMax, Fill(backlog));
    }

    [Fact]
    public void Only_a_sustained_slowdown_lowers_the_limit()
    {
        var backlog = new WriteBacklog(WaitTimeout, _time);
        ComeThrough(backlog, count: 25_600, TimeSpan.FromSeconds(1));
        ComeThrough(backlog, count: 256, TimeSpan.FromSeconds(1));
        Assert.InRange(backlog.WaitingMax, 100_000, 115_000);
        for (int second = 0; second < 30; second++)
            ComeThrough(backlog, count: 256, TimeSpan.FromSeconds(1));
        Assert.Equal(WriteBacklog.AlwaysMax, backlog.WaitingMax);
    }

    [Fact]
    public void A_burst_of_completions_does_not_raise_the_limit()
    {
        var backlog = new WriteBacklog(WaitTimeout, _time);
        ComeThrough(backlog, count: 2560, TimeSpan.FromSeconds(1));
        ComeThrough(backlog, count: 256_000, TimeSpan.FromMilliseconds(1));
        Assert.Equal(WriteBacklog.AlwaysMax, backlog.WaitingMax);
    }

    [Fact]
    public void The_backlog_is_busy_while_many_writes_wait_and_some_complete()
    {
        var backlog = new WriteBacklog(WaitTimeout, _time);
        ComeThrough(backlog, count: 256, TimeSpan.FromSeconds(1));
        for (int count = 0; count < 2000; count++)
        {
            Assert.False(backlog.IsBusy);
            backlog.Begin();
        }

        Assert.True(backlog.IsBusy);
        _time.Advance(TimeSpan.FromSeconds(1));
        Assert.False(backlog.IsBusy);
        ComeThrough(backlog, count: 256, TimeSpan.FromSeconds(1));
        Assert.True(backlog.IsBusy);
        backlog.End();
        Assert.False(backlog.IsBusy);
    }

    [Fact]
    public async Task A_full_backlog_accepts_only_priority_writes()
    {
        using var inbox = new Inbox(requestsMax: 1);
        var proposer = new Proposer(inbox, new RequestIds(1, _time.GetUtcNow()), new ReplicaView(), 100)
        {
            Backlog = new WriteBacklog(WaitTimeout, _time),
        };
        Proposal taken = proposer.Rent();
        ValueTask<KvError> outcome = proposer.Propose(taken, new byte[10]);
        Assert.Equal(KvError.Overloaded, await ProposeAsync(proposer));
        Fill(proposer.Backlog);
        Assert.Equal(KvError.Overloaded, await ProposeAsync(proposer));
        Assert.Equal(2, proposer.Backlog.Refused);

        Proposal first = proposer.Rent();
        ValueTask<KvError> urgent = proposer.ProposePriority(first, new byte[10]);
        Assert.False(outcome.IsCompleted);
        Assert.False(urgent.IsCompleted);
        long waiting = proposer.Backlog.Waiting;
        proposer.Return(first);
        proposer.Return(taken);
        Assert.Equal(waiting - 2, proposer.Backlog.Waiting);
    }

    [Fact]
    public void Client_requests_and_peer_messages_have_separate_limits()
    {
        using var inbox = new Inbox(requestsMax: 2);
        for (int count = 0; count < 2; count++)
        {
            Assert.True(inbox.TryPost(ReplicaEvent.Nothing));
            Assert.True(inbox.TryPostMessage(ReplicaEvent.Nothing));
        }

        Assert.False(inbox.TryPost(ReplicaEvent.Nothing));
        Assert.False(inbox.TryPostMessage(ReplicaEvent.Nothing));
        Assert.Equal(4, inbox.Take(TimeSpan.Zero).Length);
        Assert.True(inbox.TryPost(ReplicaEvent.Nothing));
        Assert.True(inbox.TryPostMessage(ReplicaEvent.Nothing));
    }

    private static async Task<KvError> ProposeAsync(Proposer proposer)
    {
        Proposal proposal = proposer.Rent();
        KvError error = await proposer.Propose(proposal, new byte[10]);
        proposer.Return(proposal);
        return error;
    }

    // Fills the backlog and returns how many requests it holds.
    private static long Fill(WriteBacklog backlog)
    {
        while (backlog.TryBegin())
            Assert.True(backlog.Waiting <= 1_000_000);
        return backlog.Waiting;
    }

    private void ComeThrough(WriteBacklog backlog, int count, TimeSpan span)
    {
        const int Step = 256;
        for (int done = 0; done < count; done += Step)
        {
            for (int each = 0; each < Step; each++)
                backlog.Begin();
            _time.Advance(span * Step / count);
            for (int each = 0; each < Step; each++)
                backlog.End();
        }
    }
}
