using Kv.Files.Log;
using Kv.Node.Tests.Replication;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Corruption;

/// <summary>Repairs a member whose volume has no room for a second database.</summary>
public sealed class RepairRoomTests
{
    private const ulong Barrier = 40;

    private static readonly MemberFiles Files = SteppedMember.Files;

    [Theory]
    [InlineData(DamageKind.Rows)]
    [InlineData(DamageKind.Log)]
    public void The_old_file_gives_way_after_a_power_cut_at_any_step(DamageKind kind)
    {
        bool hasCrashed = true;
        for (int operation = 1; hasCrashed; operation++)
        {
            Assert.InRange(operation, 1, 100);
            using var world = new RepairWorld(operation, missed: 30);
            if (kind == DamageKind.Log)
                DiskDamage.Replace(world.Disk, world.Segments[0], "BALANCE-1000", "BALANCE-7000");
            new MemberMarks(world.Disk, Files).MarkDamage(new("found", kind));
            world.Disk.CrashAtOperation = world.Disk.OperationCount + operation;
            hasCrashed = Record.Exception(() => world.RunInLittleRoom(Barrier)) is { } fault
                && Assert.IsType<SimulatedCrashException>(fault) is not null;
            world.Disk.Crash();

            if (hasCrashed && world.Disk.FileExists(Files.DamageMark))
                Assert.IsType<RepairStep.Reopen>(world.RunInLittleRoom(Barrier));

            Assert.Equal("BALANCE-1000", world.Cluster.Start(world.Id).Get("account"));
            world.Cluster.Elect();
            world.Cluster.AssertEqual();
        }
    }

    [Theory]
    [InlineData(false, null)] // the others have no quorum
    [InlineData(false, 5UL)] // the file is ahead of the cluster
    [InlineData(true, Barrier)]
    public void A_file_stays_if_it_may_have_writes_that_the_others_lack(bool isOutvoted, ulong? barrier)
    {
        using var world = new RepairWorld(seed: 1, missed: 30);
        new MemberMarks(world.Disk, Files)
            .MarkDamage(isOutvoted ? DatabaseDamage.Outvoted("found", [1, 2]) : new("found"));

        Assert.Equal(new RepairStep.Refuse(RepairObstacle.NoRoom), world.RunInLittleRoom(barrier));

        Assert.True(world.Disk.FileExists(Files.PageFile));
    }

    [Fact]
    public void A_file_that_passes_its_checks_is_used_again()
    {
        using var world = new RepairWorld(seed: 1, missed: 30);
        DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
        new MemberMarks(world.Disk, Files).MarkDamage(new("found"));

        Assert.Equal(new RepairStep.Reopen(RepairSource.InPlace), world.RunInLittleRoom(Barrier));
    }

    [Fact]
    public void The_proof_of_lost_entries_outlives_the_file()
    {
        using var world = new RepairWorld(seed: 1, missed: 30);
        var options = new BackendOptions { CommitLane = new InlineLane(), Pages = new() { AcceptsRows = true } };
        using (var backend = Backend.Open(world.Disk, Files.PageFile, options))
        {
            backend.SetConsistentIndex(LogReader.Summarize(world.Disk, Files.Log).LastIndex + 1, backend.Term);
            backend.ForceCommit();
        }

        using DatabaseRepair repair = DatabaseRepair.Begin(world.Disk, Files, new("found"), SteppedMember.LogOptions)!;
        repair.Run(new RepairStep.Discard(Barrier));

        Assert.False(world.Disk.FileExists(Files.PageFile));
        Assert.Equal(DamageKind.Log, new MemberMarks(world.Disk, Files).ReadDamage()?.Kind);
    }
}
