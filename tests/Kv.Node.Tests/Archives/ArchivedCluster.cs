using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Files;
using Kv.Node.Tests.Replication;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Calls;
using Kv.Store;
using Kv.Testing;
using Kvoperator;

namespace Kv.Node.Tests.Archives;

/// <summary>A stepped cluster as an archiver sees it. Its members feed their real WALs, and every hash that they ever
/// have is noted.</summary>
internal sealed class ArchivedCluster : IArchiveSource, IDisposable
{
    private readonly Dictionary<ulong, (LogHolds Holds, TimeMarks Marks)> _feeds = [];
    private readonly Random _random;
    private readonly int _founders;
    private ulong _nextId = 10;
    private ulong? _lostMember;
    private int _foundings;

    /// <param name="clock">The clock of other clusters in the same test; null if there are none.</param>
    public ArchivedCluster(int founders = 3, int seed = 1, ManualTime? clock = null)
    {
        Clock = clock ?? CreateClock();
        (_random, _founders) = (new Random(seed), founders);
        ArchiverClock = new ShiftedTime(Clock);
        Stepped = new SteppedCluster(founders, seed, Adjust);
        Stepped.Elect();
    }

    public SteppedCluster Stepped { get; private set; }

    public ManualTime Clock { get; }

    public ShiftedTime ArchiverClock { get; }

    /// <summary>How far members' clocks are ahead.</summary>
    public Dictionary<ulong, TimeSpan> ClockShifts { get; } = [];

    public IReadOnlyDictionary<ulong, long> ClockOffsets => Reachable().ToDictionary(
        each => each.Id.Value, each => NowOf(each) - ArchiverClock.GetUtcNow().ToUnixTimeMilliseconds());

    /// <summary>The members that the archiver tries first.</summary>
    public Func<HoldResponse, bool> Prefers { get; set; } = member => member.IsLeader;

    public ulong ClusterId { get; private set; } = MemberSetup.ClusterId;

    /// <summary>What the members report about the restore or promotion that has created the cluster.</summary>
    public string Origin { get; set; } = "";

    /// <summary>What the members report if they have formed the cluster without data.</summary>
    public string Founding { get; set; } = "first";

    public Action<MemberFacts>? Falsify { get; set; }

    /// <summary>Whether the batches lack the member's time, as those of releases before 10.3.0 do.</summary>
    public bool SendsNoTime { get; set; }

    public bool ConfirmsSnapshots { get; set; } = true;

    public long HeldBytes { get; set; } = 1 << 30;

    /// <summary>The members that the archiver cannot reach.</summary>
    public HashSet<ulong> Unreachable { get; } = [];

    /// <summary>When each state was first seen.</summary>
    public Dictionary<(ulong Cluster, long Revision, uint Hash), DateTime> States { get; } = [];

    /// <summary>The leader of the highest term, if there is one.</summary>
    public SteppedMember? Leader => Stepped.Members.Where(each => each.View.IsLeader).MaxBy(each => each.View.Term);

    public long Revision => Leader!.Store.Kv.CurrentRevision;

    public static ManualTime CreateClock() => new(new DateTimeOffset(2026, 1, 1, 0, 0, 0, TimeSpan.Zero));

    /// <summary>Lets time pass for the archive. Raft sees one tick.</summary>
    public void Pass(double seconds = 0.1)
    {
        for (double passed = 0; passed < seconds; passed += 1)
        {
            Clock.Advance(TimeSpan.FromSeconds(Math.Min(1, seconds - passed)));
            Mark();
        }

        Stepped.Tick();
        Mark();
    }

    /// <summary>Proposes a request if there is a leader. It may never be committed.</summary>
    public void Propose(InternalRaftRequest request)
    {
        _ = Leader?.Begin(request);
        Stepped.Settle();
        Pass();
    }

    public void Put(string key, int bytes = 20, long lease = 0)
    {
        byte[] value = new byte[bytes];
        _random.NextBytes(value);
        var put =
            new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = ByteString.CopyFrom(value), Lease = lease };
        Propose(new InternalRaftRequest { Put = put });
    }

    /// <summary>Adds a voter with an empty log, and removes another. All members must be up.</summary>
    public void Replace(ulong old)
    {
        ulong id = _nextId++;
        Stepped.Change(Stepped.Elect(), ConfChangeType.AddNode, id, MemberJson.Encode(MemberSetup.Member(id)));
        Stepped.Start(id);
        Stepped.Elect();
        Stepped.AssertEqual();
        if (old == 0)
            return;
        Stepped.Kill(old);
        Stepped.Change(Stepped.Elect(), ConfChangeType.RemoveNode, old, []);
    }

    /// <summary>Cuts a member's power. The member stays down until the next call, unless it is the only one.</summary>
    public void LoseMember()
    {
        if (_lostMember is { } returning)
            Stepped.Start(returning);
        ulong[] members = [.. Stepped.Members.Select(each => each.Id.Value)];
        ulong lost = members[_random.Next(members.Length)];
        Stepped.Kill(lost);
        _lostMember = members.Length > 1 ? lost : null;
        if (_lostMember is null)
            Stepped.Start(lost);
        Stepped.Elect();
        Stepped.AssertEqual();
    }

    public void Force(ulong survivor, long minRevision = 0)
    {
        KillAll();
        if (minRevision > 0)
            SteppedMember.Raise(Stepped.Disk(survivor), minRevision);
        Stepped.Start(survivor, isForced: true);
        Stepped.Elect();
    }

    /// <summary>Replaces all members with empty ones of the same IDs.</summary>
    /// <param name="clusterId">The new cluster's ID; null to keep the present one.</param>
    public void StartEmpty(int seed, ulong? clusterId = null)
    {
        (ClusterId, Origin, _lostMember) = (clusterId ?? ClusterId, "", null);
        Founding = $"founding-{++_foundings}";
        Stepped.Dispose();
        Stepped = new SteppedCluster(_founders, seed, Adjust);
        Stepped.Elect();
        Pass();
    }

    /// <summary>Replaces all members with one whose data directory was restored or promoted on another disk.</summary>
    public void StartFrom(IDisk source, string directory)
    {
        KillAll();
        Kv.Files.Log.LogMetadata restored =
            Kv.Files.Log.LogReader.Summarize(source, new MemberFiles(directory).Log).Metadata;
        Copy(source, directory, Stepped.Disk(restored.NodeId), SteppedMember.Files.Root);
        ClusterId = restored.ClusterId;
        (Origin, Founding) = (RestoreOrigin.FindLink(source, directory, ClusterId), "");
        Stepped.Start(restored.NodeId);
        Stepped.Elect();
        Pass();
    }

    public Task<IReadOnlyList<HoldResponse>> HoldAsync(
        ulong index, bool wantsMarks, CancellationToken cancellationToken)
    {
        SteppedMember[] members = [.. Reachable().OrderBy(each => !each.View.IsLeader)];
        foreach (SteppedMember member in members)
            _feeds[member.Id.Value].Holds.Renew(holder: 1, index, HeldBytes, Clock.GetUtcNow());
        if (members.Length == 0)
            throw new IOException("no member answers");
        return Task.FromResult<IReadOnlyList<HoldResponse>>(
        [
            .. members.Select(each => new HoldResponse
            {
                ClusterId = ClusterId,
                MemberId = each.Id.Value,
                IsLeader = each.View.IsLeader,
                Origin = Origin,
                Founding = Founding,
                UnixMilliseconds = NowOf(each),
                MemberIds = { Stepped.Members.Select(member => member.Id.Value) },
                Marks = { wantsMarks ? _feeds[each.Id.Value].Marks.All() : [] },
            }).OrderBy(each => !Prefers(each)),
        ]);
    }

    public async IAsyncEnumerable<LogBatch> FollowAsync(
        HoldResponse member, ulong index, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        SteppedMember followed = Stepped[member.MemberId];
        bool isConfirmed = await Task.FromResult(IsConfirmed(followed));
        var cursor =
            new LogFeedCursor(Stepped.Disk(member.MemberId), SteppedMember.Files, index, _feeds[member.MemberId].Marks);
        await using var facts = new FeedFacts(followed.Store, Clock, hash => Task.FromResult(hash()));
        while (Reachable().Contains(followed))
        {
            Backend store = followed.Store.Backend;
            LogBatch batch = cursor.Read(new EntryId(store.Term, store.ConsistentIndex));
            (batch.IsConfirmed, batch.UnixMilliseconds) = (isConfirmed, SendsNoTime ? 0 : NowOf(followed));
            batch.Facts = await facts.ReadAsync();
            Falsify?.Invoke(batch.Facts);
            yield return LogBatch.Parser.ParseFrom(batch.ToByteArray());
            if (batch.IsMissing)
                yield break;
        }
    }

    public async Task TakeSnapshotAsync(
        SnapshotStorage storage, string owner, ulong clusterId, CancellationToken cancellationToken)
    {
        SteppedMember member = Reachable().LastOrDefault(each => IsConfirmed(each) && clusterId == ClusterId)
            ?? throw new IOException("no member can provide a snapshot");
        member.Commit();
        Note(member.Store);
        byte[] pages;
        SnapshotLabel label;
        using (var snapshot = StoreSnapshot.Begin(member.Store.Backend))
        {
            pages = new byte[snapshot.Bytes];
            snapshot.Read(0, pages);
            label = new(owner, "", member.Store.Kv.CurrentRevision, 0) { Index = snapshot.Index, Term = snapshot.Term };
        }

        label = label with { IsUnconfirmed = !ConfirmsSnapshots };
        using var content = new MemoryStream([.. pages, .. SHA256.HashData(pages)]);
        await storage.PutAsync(
            owner, content, (sha256, size) => label with { Sha256 = sha256, Size = size }, cancellationToken);
    }

    public void Dispose() => Stepped.Dispose();

    private static void Copy(IDisk source, string from, SimulatedDisk disk, string to)
    {
        if (source.DirectoryExists(from))
        {
            disk.CreateDirectory(to);
            foreach (string name in source.List(from))
                Copy(source, Path.Combine(from, name), disk, Path.Combine(to, name));
        }
        else
        {
            using IFile original = source.Open(from, FileAccessMode.Read);
            byte[] bytes = new byte[from.EndsWith(".wal", StringComparison.Ordinal) ? 4096 : original.Length];
            Assert.Equal(bytes.Length, original.Read(0, bytes));
            using IFile file = disk.Open(to, FileAccessMode.Create);
            file.Write(0, bytes);
            file.Sync();
        }

        disk.SyncDirectory(Path.GetDirectoryName(to)!);
    }

    private long NowOf(SteppedMember member) =>
        (Clock.GetUtcNow() + ClockShifts.GetValueOrDefault(member.Id.Value)).ToUnixTimeMilliseconds();

    private IEnumerable<SteppedMember> Reachable() =>
        Stepped.Members.Where(each => !Unreachable.Contains(each.Id.Value));

    private bool IsConfirmed(SteppedMember member)
    {
        ReadBatch read = member.BeginRead();
        Stepped.Settle();
        return read.Done is { IsCompleted: true, Result: ReadOutcome.Confirmed };
    }

    private void KillAll()
    {
        foreach (SteppedMember member in Stepped.Members.ToList())
            Stepped.Kill(member.Id.Value);
        Stepped.Network.Heal();
        _lostMember = null;
    }

    private void Mark()
    {
        foreach (SteppedMember member in Stepped.Members)
        {
            (LogHolds holds, TimeMarks marks) = _feeds[member.Id.Value];
            if (member.View.Leader != NodeId.None && holds.FirstIndex(Clock.GetUtcNow()) is { } first)
            {
                long now = NowOf(member);
                var mark = new TimeMark(member.Store.Backend.ConsistentIndex, member.Store.Kv.CurrentRevision, now);
                marks.Add(mark, first, Clock.Elapsed);
            }
        }

        if (Leader is { } leader)
            Note(leader.Store);
    }

    private void Note(StoreParts store)
    {
        Assert.Equal(KvError.None, store.Kv.HashKv(0, out KeyValueHash hash));
        States.TryAdd((ClusterId, hash.Revision, hash.Hash), Clock.GetUtcNow().UtcDateTime);
    }

    private MemberSetup Adjust(MemberSetup setup, SimulatedDisk disk)
    {
        var holds = new LogHolds(disk, SteppedMember.Files);
        _feeds[setup.Id] = (holds, new TimeMarks());
        return setup with
        {
            Cluster = ClusterId,
            Hold = () => holds.Find(Clock.GetUtcNow(), () => long.MaxValue / 2),
            Opened = store => store.Kv.Changes = new Witness(() => Note(store)),
        };
    }

    private sealed class Witness(Action changed) : IChangeSink
    {
        public void Publish(long revision, ReadOnlySpan<Change> changes) => changed();

        public void Restore(long revision)
        {
        }
    }
}
