using Kv.Files.Log;
using Kv.Node.Tests.Replication;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

/// <summary>Tests how a running member replaces its WAL.</summary>
public sealed class LogRewriteTests
{
    private const int Writes = 30;

    private static readonly string Directory = SteppedMember.Files.Log;

    [Theory]
    [InlineData("a changed record")]
    [InlineData("a deleted segment")]
    public void The_member_starts_again_with_all_its_writes(string damage)
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (SteppedMember member = Fill(disk))
        {
            Damage(disk, damage);
            Assert.Null(Rewrite(member));
            member.Put("later", "1");
        }

        Assert.Single(SegmentName.In(disk, Directory));
        AssertRestarts(disk, later: "1");
    }

    [Fact]
    public void A_directory_with_none_of_the_members_files_is_left_alone()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using SteppedMember member = Fill(disk);
        Damage(disk, "a deleted directory");
        disk.CreateDirectory(Directory);

        Assert.Contains("may belong to another member", Rewrite(member), StringComparison.Ordinal);
        Assert.Empty(disk.List(Directory));
    }

    [Fact]
    public void A_member_without_a_quorum_keeps_its_vote_and_its_uncommitted_entries()
    {
        using var cluster = new SteppedCluster();
        SteppedMember leader = cluster.Elect();
        ulong id = leader.Id.Value;
        foreach (SteppedMember follower in cluster.Followers.ToArray())
            cluster.Kill(follower.Id.Value);
        leader.BeginPut("written", "before");
        cluster.Settle();
        LogSummary before = LogReader.Summarize(cluster.Disk(id), Directory);
        Damage(cluster.Disk(id), "a deleted segment");

        leader.BeginPut("written", "meanwhile");
        Assert.Null(Rewrite(leader));
        cluster.Kill(id);

        LogContents after = cluster.Start(id).Opened.Contents;
        Assert.Equal(before.State, after.State);
        Assert.Equal((id, before.LastIndex + 1, 2), (after.State.Vote, after.LastIndex, after.Entries.Count));
        Assert.Equal(3, after.From.ConfState!.Voters.Length);
    }

    /// <summary>The old WAL is sound here, so a start must succeed before and after the switch.</summary>
    [Theory]
    [Seeds(2)]
    public void A_power_cut_or_an_error_at_any_step_loses_nothing(int seed)
    {
        bool isCut = seed % 2 == 0;
        int survived = 0;
        for (int step = 1; ; step++)
        {
            using var disk = new SimulatedDisk(new Random((seed % 1000 * 100) + step));
            using SteppedMember member = Fill(disk);
            member.Commit();
            long at = disk.OperationCount + step;
            (disk.CrashAtOperation, disk.FailAtOperation) = (isCut ? at : null, isCut ? null : at);
            Exception? fault = Record.Exception(() => Rewrite(member));
            if (disk.OperationCount < at)
                break;

            Assert.True(fault is null or IOException or SimulatedCrashException, $"{fault}");
            if (fault is null && !isCut)
            {
                member.Put("filler", new string('-', 70_000)); // begins another segment
                member.Put("later", "1");
                survived++;
            }

            AssertRestarts(disk, later: fault is null && !isCut ? "1" : null);
        }

        Assert.True(isCut || survived > 10, $"The member survived only {survived} errors.");
    }

    [Fact]
    public void Damaged_segments_that_a_crash_left_in_place_are_ignored()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using SteppedMember member = Fill(disk);
        string old = Damage(disk, "a changed record");
        Rewrite(member);

        disk.Rename(old + SegmentName.AsideSuffix, old);
        disk.SyncDirectory(Directory);

        AssertRestarts(disk, later: null);
    }

    [Theory]
    [InlineData("a changed record", 20)]
    [InlineData("a deleted segment", 3)]
    [InlineData("a deleted segment", 0)]
    public void An_archiver_that_is_behind_reads_on(string damage, ulong behind)
    {
        using var disk = new SimulatedDisk(new Random(1));
        using SteppedMember member = Fill(disk);
        var tail = new LogTail(disk, Directory, first: 1);
        Assert.True(tail.TryRead(member.View.Applied - behind, member.View.Term, (_, _, _) => true));
        Damage(disk, damage);

        Rewrite(member);
        member.Put("later", "1");

        Assert.True(tail.TryRead(member.View.Applied, member.View.Term, (_, _, _) => true));
        Assert.Equal(member.View.Applied + 1, tail.Next);
    }

    [Fact]
    public void Replaced_segments_go_with_the_next_rewrite_or_purge()
    {
        using var disk = new SimulatedDisk(new Random(1));
        using SteppedMember member = Fill(disk);
        int CountAside() => SegmentName.In(disk, Directory, withAside: true).Count(name => name.IsAside);

        Rewrite(member);
        Rewrite(member);
        Assert.Equal(1, CountAside());

        for (int write = 0; write < 40; write++)
            member.Put("filler", new string('-', 8000));
        Assert.Equal(0, CountAside());
    }

    private static SteppedMember Fill(SimulatedDisk disk)
    {
        var member = SteppedMember.Start(disk);
        for (int write = 0; write < Writes; write++)
            member.Put($"key-{write}", $"value-{write:00}");
        member.Tick(); // drops all but five entries from memory
        member.RunUntilIdle();
        return member;
    }

    private static string Damage(SimulatedDisk disk, string damage)
    {
        string path = $"{Directory}/{SegmentName.In(disk, Directory)[0]}";
        if (damage == "a changed record")
            DiskDamage.Replace(disk, path, "value-01", "value-91");
        else if (damage == "a deleted segment")
            disk.DeleteFile(path);
        else
            disk.DeleteDirectory(Directory);
        return path;
    }

    private static string? Rewrite(SteppedMember member)
    {
        string? result = "it did not end";
        LogRewriter.Begin(member.Store, member.Inbox, failure => result = failure);
        member.RunUntilIdle();
        return result;
    }

    private static void AssertRestarts(SimulatedDisk disk, string? later)
    {
        disk.Crash();
        using var member = SteppedMember.Start(disk, MemberSetup.Lone with { Life = 1 });
        for (int write = 0; write < Writes; write++)
            Assert.Equal($"value-{write:00}", member.Get($"key-{write}"));
        Assert.Equal(later, member.Get("later"));
    }
}
