using Etcdserverpb;
using Google.Protobuf;
using Kv.Node.Tests.Store;
using Kv.Raft;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests how much of the log a member keeps in memory.</summary>
public sealed class LogMemoryTests
{
    [Fact]
    public void The_in_memory_log_is_bounded_by_bytes()
    {
        const int LogBytesMax = 10_000;
        const int EntryBytes = 3000; // the byte limit applies before the count limit

        using var disk = new SimulatedDisk(new Random(1));
        MemberSetup setup = MemberSetup.Lone with { SnapshotEntries = 1_000_000, LogBytesMax = LogBytesMax };
        using var member = SteppedMember.Start(disk, setup);
        string value = new('x', EntryBytes - 100);
        for (int put = 0; put < 50; put++)
        {
            member.Put($"key{put}", value);
            Assert.InRange(member.LogBytes, EntryBytes - 100, (2 * LogBytesMax) + EntryBytes);
        }
    }

    [Fact]
    public void Applied_entries_leave_the_memory_without_waiting_for_a_snapshot()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var member = SteppedMember.Start(disk, MemberSetup.Lone with { SnapshotEntries = 1_000_000 });
        for (int put = 0; put < 50; put++)
            member.Put($"key{put}", new string('x', 1000));

        member.Inbox.Post(ReplicaEvent.Tick);
        member.RunUntilIdle();

        Assert.InRange(member.LogBytes, 5 * 1000, 6 * 1000); // the five for catching up
    }

    [Fact]
    public void A_follower_with_a_full_log_takes_entries_only_as_fast_as_it_applies_them()
    {
        using var disk = new SimulatedDisk(new Random(1));
        var setup = new MemberSetup(1, [MemberSetup.Member(1), MemberSetup.Member(2)]) { FullLogBytes = 1000 };
        using var follower = SteppedMember.Start(disk, setup);
        byte[] put = new InternalRaftRequest { Put = Some.Put("key", new string('x', 2000)) }.ToByteArray();

        Append(index: 3);
        Append(index: 4);
        follower.RunUntilIdle();
        Assert.Equal(3UL, follower.View.Applied);

        Append(index: 4);
        follower.RunUntilIdle();
        Assert.Equal(4UL, follower.View.Applied);

        void Append(ulong index) => follower.Inbox.Post(ReplicaEvent.Received(new Message
        {
            Type = MessageType.Append,
            From = new NodeId(2),
            To = follower.Id,
            Term = 1,
            LogTerm = 1,
            Index = index - 1,
            Commit = index,
            Entries = new Entry[] { new(new EntryId(1, index), EntryType.Normal, put) },
        }));
    }

    [Fact]
    public async Task A_pooled_proposal_does_not_keep_its_entry()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var member = SteppedMember.Start(disk);
        var proposer = new Proposer(member.Inbox, new RequestIds(1, DateTimeOffset.UnixEpoch), member.View, 1000);
        Proposal proposal = proposer.Rent();
        Task done = proposer.Propose(proposal, new InternalRaftRequest { Put = Some.Put("a") }.ToByteArray()).AsTask();
        member.RunUntilIdle();
        await done;
        proposer.Return(proposal);

        Assert.True(proposal.Entry.IsEmpty);
    }
}
