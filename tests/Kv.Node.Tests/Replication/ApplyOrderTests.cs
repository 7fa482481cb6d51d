using Kv.Raft;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Passes entries directly to the state machine, as a faulty Raft node would.</summary>
public sealed class ApplyOrderTests
{
    [Theory]
    [InlineData(2, EntryType.Normal)]
    [InlineData(2, EntryType.ConfChange)]
    [InlineData(0, EntryType.Normal)]
    public void A_skipped_or_repeated_index_stops_the_member_before_the_entry_is_applied(uint distance, EntryType type)
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var member = SteppedMember.Start(disk);
        ulong last = member.Store.Backend.ConsistentIndex;

        Assert.Throws<InvariantViolationException>(() => member.StateMachine.Apply(Batch(type, last + distance)));

        Assert.Equal(last, member.Store.Backend.ConsistentIndex);
    }

    [Fact]
    public void A_gap_within_a_batch_stops_the_member_after_the_entries_before_it()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var member = SteppedMember.Start(disk);
        ulong last = member.Store.Backend.ConsistentIndex;
        RaftBatch batch = Batch(EntryType.Normal, last + 1, last + 2, last + 4);

        Assert.Throws<InvariantViolationException>(() => member.StateMachine.Apply(batch));

        Assert.Equal(last + 2, member.Store.Backend.ConsistentIndex);
    }

    private static RaftBatch Batch(EntryType type, params ulong[] indexes)
    {
        var batch = new RaftBatch();
        foreach (ulong index in indexes)
            batch.Output.Committed.Add(new Entry(new EntryId(2, index), type, ReadOnlyMemory<byte>.Empty));
        return batch;
    }
}
