using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Node.Tests.Replication;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Corruption;

/// <summary>Replaces the damaged database of a stopped follower.</summary>
public sealed class DatabaseRepairTests
{
    private const string Copy = "/m.etcd/member/snap/tmp-copy";

    private static readonly MemberFiles Files = SteppedMember.Files;
    private static readonly DatabaseDamage Rows = new("rows");

    /// <param name="missed">The writes that the copy has and the member's log lacks.</param>
    [Theory]
    [InlineData(0)]
    [InlineData(30)]
    public void A_repair_keeps_the_vote_and_the_old_file_after_a_power_cut_at_any_step(int missed)
    {
        bool hasCrashed = true;
        for (int operation = 1; hasCrashed; operation++)
        {
            Assert.InRange(operation, 1, 100);
            using var world = new World(operation, missed);
            LogState before = LogReader.Summarize(world.Disk, Files.Log).State;
            new MemberMarks(world.Disk, Files).MarkDamage(Rows);
            world.Disk.CrashAtOperation = world.Disk.OperationCount + operation;
            hasCrashed = Record.Exception(() => Assert.Null(world.Repair(Rows))) is { } fault
                && Assert.IsType<SimulatedCrashException>(fault) is not null;
            world.Disk.Crash();

            if (Record.Exception(() => MemberLog.Find(world.Disk, Files)) is { } found)
            {
                Assert.True(hasCrashed);
                Assert.Equal(DamagedPart.Database, Assert.IsType<CorruptDataException>(found).Part);
                DatabaseDamage mark = new MemberMarks(world.Disk, Files).ReadDamage()!;
                Assert.True(mark.IsLogTrusted || world.Disk.FileExists(Files.PageFile));
                if (world.RunAlone(mark, peers: 0) is not RepairStep.Reopen)
                    Assert.Null(world.Repair(mark));
            }

            LogState after = LogReader.Summarize(world.Disk, Files.Log).State;
            Assert.Equal((before.Term, before.Vote), (after.Term, after.Vote));
            Assert.True(new MemberMarks(world.Disk, Files).IsCopy);
            DiskDamage.Replace(world.Disk, Files.DamagedPageFile, "BALANCE-9000", "it was kept.");
            Assert.Equal("BALANCE-1000", world.Cluster.Start(world.Id).Get("account"));
            world.Cluster.Elect();
            world.Cluster.AssertEqual();
        }
    }

    [Fact]
    public void Entries_after_the_copy_stay_in_the_log()
    {
        using var world = new World(seed: 1, missed: 0, writesAfterCopy: 3);
        ulong last = LogReader.Summarize(world.Disk, Files.Log).LastIndex;

        Assert.Null(world.Repair(Rows));

        Assert.InRange(StoreSnapshot.ReadIndex(world.Disk, Files.PageFile), 1UL, last - 3);
        Assert.Equal(last, world.Cluster.Start(world.Id).Status.LastEntry.Index);
    }

    [Fact]
    public void A_damaged_copy_changes_nothing()
    {
        using var world = new World(seed: 1, missed: 0);

        string? finding =
            world.Repair(Rows, () => DiskDamage.Replace(world.Disk, Copy, "BALANCE-1000", "BALANCE-2000"));

        Assert.Contains("do not match the file's checksum", finding, StringComparison.Ordinal);
        Assert.False(world.Disk.FileExists(Files.DamagedPageFile));
        DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "it is there.");
    }

    [Fact]
    public void An_outvoted_file_is_never_overwritten_and_only_the_majority_may_replace_it()
    {
        using var world = new World(seed: 1, missed: 0);
        var marks = new MemberMarks(world.Disk, Files);
        marks.MarkDamage(DatabaseDamage.Outvoted("it differs", [0x1a, 0x2b]));
        DatabaseDamage damage = marks.ReadDamage()!;

        Assert.Null(world.Repair(damage));

        Assert.True(world.Disk.FileExists(Files.OutvotedPageFile));
        using DatabaseRepair again = DatabaseRepair.Begin(world.Disk, Files, damage, SteppedMember.LogOptions)!;
        Assert.True(again.IsOutvotedAgain);
        Assert.Equal((true, false), (again.MayCopyFrom(0x2b), again.MayCopyFrom(0x3c)));
        Assert.Equal("1 2 3", string.Join(' ', again.ReadMembers().Select(member => member.Id).Order()));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void The_page_cache_repairs_the_file_only_if_it_has_the_right_bytes(bool isCached)
    {
        using var world = new World(seed: 1, missed: 0);
        if (isCached)
            DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
        using DatabaseRepair repair =
            DatabaseRepair.Begin(world.Disk, Files, Rows with { Kind = DamageKind.Disk }, SteppedMember.LogOptions)!;

        Assert.Equal(isCached, repair.TryRewrite(isFromCache: true));

        Assert.Equal(isCached, world.Disk.FileExists(Files.DamagedPageFile));
        Assert.False(new MemberMarks(world.Disk, Files).IsCopy);
    }

    [Fact]
    public void A_rewrite_needs_no_peer_after_a_power_cut_at_any_step()
    {
        bool hasCrashed = true;
        for (int operation = 1; hasCrashed; operation++)
        {
            Assert.InRange(operation, 1, 100);
            using var world = new World(operation, missed: 0);
            DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
            using (DatabaseRepair repair = DatabaseRepair.Begin(world.Disk, Files, Rows, SteppedMember.LogOptions)!)
            {
                world.Disk.CrashAtOperation = world.Disk.OperationCount + operation;
                hasCrashed = Record.Exception(() => repair.TryRewrite(isFromCache: true)) is SimulatedCrashException;
            }

            world.Disk.Crash();
            DatabaseDamage mark = new MemberMarks(world.Disk, Files).ReadDamage() ?? Rows;
            using DatabaseRepair again = DatabaseRepair.Begin(world.Disk, Files, mark, SteppedMember.LogOptions)!;
            var verify = new RepairStep.Verify();
            again.Run(verify);

            Assert.Equal(FileCondition.Sound, verify.Result);
        }
    }

    [Fact]
    public void The_disk_repairs_the_file_if_only_the_page_cache_is_wrong()
    {
        using var world = new World(seed: 1, missed: 0);
        using DatabaseRepair repair = DatabaseRepair.Begin(
            world.Disk, Files, new DatabaseDamage(PageFile.WrongRows), SteppedMember.LogOptions)!;
        Assert.False(repair.TryRewrite(isFromCache: false));

        world.Disk.ChangeUncachedRead = (_, bytes) =>
        {
            while (bytes.IndexOf("BALANCE-9000"u8) is >= 0 and var at)
                "BALANCE-1000"u8.CopyTo(bytes[at..]);
        };

        Assert.True(repair.TryRewrite(isFromCache: false));
    }

    [Fact]
    public void A_copy_stays_unconfirmed_if_the_hash_is_from_before_it()
    {
        using var world = new World(seed: 1, missed: 0);
        var marks = new MemberMarks(world.Disk, Files);
        marks.MarkCopy(70);
        marks.MarkCopy(50);

        marks.ConfirmCopy(applied: 69);
        Assert.True(marks.IsCopy);
        marks.ConfirmCopy(applied: 70);
        Assert.False(marks.IsCopy);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void An_empty_database_is_not_rebuilt_from_a_log_with_a_snapshot(bool hasBuckets)
    {
        using var cluster = new SteppedCluster(seed: 1, adjust: (setup, _) => setup with { SnapshotEntries = 2 });
        SteppedMember leader = cluster.Elect();
        cluster.Put(leader, "a", "1");
        leader.Commit();
        cluster.Put(leader, "b", "1");
        ulong id = leader.Id.Value;
        cluster.Kill(id);
        cluster.Disk(id).Open(Files.PageFile, FileAccessMode.Create).Dispose();
        if (hasBuckets)
            Backend.Open(cluster.Disk(id), Files.PageFile, new() { CommitLane = new InlineLane() }).Dispose();

        var found = Assert.Throws<CorruptDataException>(() => cluster.Start(id));

        Assert.Equal(DamagedPart.Database, found.Part);
        Assert.Contains("missing or empty", found.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Without_a_barrier_no_copy_replaces_a_file_that_shows_lost_entries()
    {
        using var world = new World(seed: 1, missed: 30);
        var options = new BackendOptions { CommitLane = new InlineLane(), Pages = new() { AcceptsRows = true } };
        using (var backend = Backend.Open(world.Disk, Files.PageFile, options))
        {
            backend.SetConsistentIndex(LogReader.Summarize(world.Disk, Files.Log).LastIndex + 1, backend.Term);
            backend.ForceCommit();
        }

        DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-8000");

        Assert.Equal(new RepairStep.Refuse(RepairObstacle.EntriesLost), world.RunAlone(Rows, 2, FetchResult.Refused));
        Assert.Contains("has lost entries", world.Repair(Rows), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(DamageKind.Disk, 0, 0)]
    [InlineData(DamageKind.Disk, 0, 8)]
    [InlineData(DamageKind.Disk, 2, 30)]
    [InlineData(DamageKind.Rows, 0, 0)]
    [InlineData(DamageKind.Rows, 2, 0)]
    public void A_marked_file_that_is_sound_needs_no_room_and_no_peer(DamageKind kind, int peers, int failedReads)
    {
        using var world = new World(seed: 1, missed: 0);
        DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
        world.Disk.ChangeUncachedRead = (_, _) => _ = failedReads-- > 0 ? throw new IOException("failed", 5) : 0;

        Assert.Equal(new RepairStep.Reopen(RepairSource.InPlace), world.RunAlone(Rows with { Kind = kind }, peers));

        Assert.Equal("BALANCE-1000", world.Cluster.Start(world.Id).Get("account"));
    }

    [Theory]
    [InlineData("damaged", FetchResult.Refused, RepairObstacle.NoSource)]
    [InlineData("damaged", FetchResult.NoRoom, RepairObstacle.NoRoom)]
    [InlineData("outvoted", FetchResult.Refused, RepairObstacle.NoSource)]
    [InlineData("unreadable", FetchResult.Refused, RepairObstacle.Unreadable)]
    public void A_file_that_is_not_cleared_keeps_its_mark(string file, FetchResult answer, RepairObstacle obstacle)
    {
        using var world = new World(seed: 1, missed: 0);
        if (file != "damaged")
            DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
        if (file == "unreadable")
            world.Disk.ChangeUncachedRead = (_, _) => throw new IOException("failed", 5);
        DatabaseDamage damage = file == "outvoted" ? DatabaseDamage.Outvoted("it differs", [1, 2]) : Rows;

        Assert.Equal(new RepairStep.Refuse(obstacle), world.RunAlone(damage, peers: 2, answer));

        Assert.Equal(damage.Kind, new MemberMarks(world.Disk, Files).ReadDamage()?.Kind);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(2 * 4096)]
    public void A_read_error_at_a_start_begins_a_repair_that_ends_with_the_error(long firstBadOffset)
    {
        using var world = new World(seed: 1, missed: 0);
        DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
        world.Disk.BeforeRead = (path, offset, bytes) =>
            _ = path == Files.PageFile && offset + bytes > firstBadOffset ? throw new IOException("failed", 5) : 0;
        Exception fault = Assert.ThrowsAny<IOException>(() => PageFile.Open(world.Disk, Files.PageFile, new()));
        var damage = DatabaseDamage.AtStart(DatabaseDamage.Behind(fault)!);
        using DatabaseRepair repair = DatabaseRepair.Begin(world.Disk, Files, damage, SteppedMember.LogOptions)!;

        RepairStep? last = null;
        foreach (RepairStep step in RepairProtocol.AtStart(new(damage.Kind, IsMarked: false, SourceCount: 0)))
        {
            repair.Run(last = step);
            if (step is RepairStep.Wait)
                world.Disk.BeforeRead = null;
        }

        Assert.Equal(new RepairStep.Reopen(RepairSource.InPlace), last);
    }

    [Fact]
    public void A_member_with_a_damaged_log_does_not_start_behind_the_barrier_after_a_power_cut_at_any_step()
    {
        const ulong Barrier = 40;
        var lost = new DatabaseDamage("lost", DamageKind.Log);
        bool hasCrashed = true;
        for (int operation = 1; hasCrashed; operation++)
        {
            Assert.InRange(operation, 1, 100);
            using var world = new World(operation, missed: 30);
            DiskDamage.Replace(world.Disk, world.Segments[0], "BALANCE-1000", "BALANCE-7000");
            Assert.Contains("has lost entries", world.Repair(lost), StringComparison.Ordinal);
            Assert.Contains("ends before", world.Repair(lost, barrier: 999), StringComparison.Ordinal);
            world.Disk.CrashAtOperation = world.Disk.OperationCount + operation;
            hasCrashed = Record.Exception(() => Assert.Null(world.Repair(lost, barrier: Barrier))) is { } fault
                && Assert.IsType<SimulatedCrashException>(fault) is not null;
            world.Disk.Crash();

            if (Record.Exception(() => MemberLog.Find(world.Disk, Files)) is CorruptDataException)
                Assert.Null(world.Repair(lost, barrier: Barrier));

            Assert.True(world.Cluster.Start(world.Id).Status.LastEntry.Index >= Barrier);
            world.Cluster.Elect();
            world.Cluster.AssertEqual();
        }
    }

    [Fact]
    public void What_is_left_of_a_log_counts_as_whole_only_if_it_has_every_promise()
    {
        using var world = new World(seed: 1, missed: 0);
        LogContents sound = LogReader.Read(world.Disk, Files.Log, default);
        LogEntry applied = sound.Entries[^4];
        using IFile file = world.Disk.Open(world.Segments[^1], FileAccessMode.ReadWrite);
        byte[] bytes = new byte[file.Length];
        int used = bytes.AsSpan(0, file.Read(0, bytes)).LastIndexOfAnyExcept((byte)0), whole = 0;
        using var log = new DamagedLog(world.Disk, Files.Log, SteppedMember.LogOptions);
        for (int at = 0; at <= used; at++)
        {
            file.Write(at, [(byte)(bytes[at] ^ 1)]);
            LogRemains left = log.Read(applied.Index, applied.Term);
            file.Write(at, [bytes[at]]);
            if (!left.IsWhole)
                continue;
            whole++;
            Assert.Equal((at, sound.State), (at, left.State));
            Assert.Equal(sound.Entries.TakeLast(3).Select(Describe), left.Entries.Select(Describe));
        }

        Assert.InRange(whole, used / 2, used - 100);

        static string Describe(LogEntry entry) => $"{entry.Index} {entry.Term} {Convert.ToHexString(entry.Data.Span)}";
    }

    [Theory]
    [InlineData(LogEvidence.Whole, false, true)]
    [InlineData(LogEvidence.None, false, false)]
    [InlineData(LogEvidence.Unreadable, false, false)]
    [InlineData(LogEvidence.Lost, false, false)]
    [InlineData(LogEvidence.None, true, true)]
    [InlineData(LogEvidence.Lost, true, false)]
    public void Without_a_quorum_of_the_others_only_a_member_whose_log_is_trusted_takes_a_copy(
        LogEvidence evidence, bool isRefused, bool fetches)
    {
        bool hasFetched = false;
        foreach (RepairStep step in RepairProtocol.AtStart(new(DamageKind.Rows, IsMarked: false, 2)).Take(200))
        {
            (step as RepairStep.FindLostEntries)?.Result = evidence;
            (step as RepairStep.Barrier)?.IsRefused = isRefused;
            hasFetched |= step is RepairStep.Fetch;
        }

        Assert.Equal(fetches, hasFetched);
    }

    [Theory]
    [InlineData(5, true)]
    [InlineData(99, false)]
    public void A_sound_database_that_goes_beyond_the_cluster_is_kept(ulong barrier, bool isAhead)
    {
        using var world = new World(seed: 1, missed: 0);
        DiskDamage.Replace(world.Disk, Files.PageFile, "BALANCE-9000", "BALANCE-1000");
        using DatabaseRepair repair =
            DatabaseRepair.Begin(world.Disk, Files, Rows with { Kind = DamageKind.Log }, SteppedMember.LogOptions)!;
        var step = new RepairStep.RequireIndex(barrier);

        repair.Run(step);

        Assert.Equal(isAhead, step.IsOwnAhead);
        Assert.Equal(isAhead, new MemberMarks(world.Disk, Files).ReadDamage() is { IsAhead: true });
    }

    /// <summary>A cluster with a stopped follower whose database has a changed value, and a copy of the leader's.
    /// </summary>
    private sealed class World : IDisposable
    {
        private readonly byte[] _copy;

        public World(int seed, int missed, int writesAfterCopy = 0)
        {
            Cluster = new SteppedCluster(seed: seed, adjust: (setup, _) => setup with { SnapshotEntries = 20 });
            SteppedMember leader = Cluster.Elect();
            Id = Cluster.Followers.First().Id.Value;
            Cluster.Put(leader, "account", "BALANCE-1000");
            Write(leader, 25);
            byte[]? earlier = writesAfterCopy > 0 ? Read(leader) : null;
            Write(leader, writesAfterCopy);
            Cluster.AssertEqual();
            Cluster[Id].Commit();
            Cluster.Kill(Id);
            DiskDamage.Replace(Disk, Files.PageFile, "BALANCE-1000", "BALANCE-9000");
            Write(leader, missed);
            _copy = earlier ?? Read(leader);
        }

        public SteppedCluster Cluster { get; }

        public ulong Id { get; }

        public SimulatedDisk Disk => Cluster.Disk(Id);

        public string[] Segments =>
        [
            .. Disk.List(Files.Log).Where(name => name.EndsWith(".wal", StringComparison.Ordinal))
                .Select(name => Path.Combine(Files.Log, name)),
        ];

        /// <returns>Why the copy was refused, or null.</returns>
        public string? Repair(DatabaseDamage damage, Action? copied = null, ulong barrier = 0)
        {
            using DatabaseRepair repair = DatabaseRepair.Begin(Disk, Files, damage, SteppedMember.LogOptions)!;
            repair.Run(new RepairStep.RequireIndex(barrier));
            using (IFile file = Disk.Open(Copy, FileAccessMode.Create))
            {
                file.Write(0, _copy);
                file.Sync();
            }

            copied?.Invoke();
            repair.TryReplace(Copy, out string? finding);
            return finding;
        }

        /// <summary>Runs the protocol on a full disk, with peers that send nothing. Returns the last step.</summary>
        public RepairStep? RunAlone(DatabaseDamage damage, int peers, FetchResult answer = FetchResult.Failed)
        {
            new MemberMarks(Disk, Files).MarkDamage(damage);
            using DatabaseRepair repair = DatabaseRepair.Begin(Disk, Files, damage, SteppedMember.LogOptions)!;
            Disk.CapacityBytes = 0;
            RepairStep? last = null;
            foreach (RepairStep step in RepairProtocol.AtStart(new(damage.Kind, IsMarked: true, peers)).Take(1000))
            {
                repair.Run(last = step);
                (step as RepairStep.Fetch)?.Result = answer;
                (step as RepairStep.Barrier)?.IsRefused = answer == FetchResult.Refused;
            }

            Disk.CapacityBytes = long.MaxValue;
            return last;
        }

        public void Dispose() => Cluster.Dispose();

        private static byte[] Read(SteppedMember member)
        {
            member.Commit();
            using var store = StoreSnapshot.Begin(member.Store.Backend);
            byte[] bytes = new byte[store.Bytes];
            store.Read(0, bytes);
            return bytes;
        }

        private void Write(SteppedMember leader, int count)
        {
            for (int write = 0; write < count; write++)
                Cluster.Put(leader, "other", $"{write}");
        }
    }
}
