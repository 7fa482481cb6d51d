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
}
