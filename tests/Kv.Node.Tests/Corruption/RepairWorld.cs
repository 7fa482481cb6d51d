using Kv.Files;
using Kv.Node.Tests.Replication;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Corruption;

/// <summary>A cluster with a stopped follower whose database has a changed value, and a copy of the leader's.
/// </summary>
internal sealed class RepairWorld : IDisposable
{
    public const string Copy = "/m.etcd/member/snap/tmp-copy";

    private static readonly MemberFiles Files = SteppedMember.Files;

    private readonly byte[] _copy;

    public RepairWorld(int seed, int missed, int writesAfterCopy = 0)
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
        WriteCopy();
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

    /// <summary>Runs the protocol on a disk that has room for one database. Returns the last step.</summary>
    /// <param name="barrier">The peers' answer; null if they have no quorum.</param>
    public RepairStep? RunInLittleRoom(ulong? barrier)
    {
        DatabaseDamage damage = new MemberMarks(Disk, Files).ReadDamage()!;
        using DatabaseRepair repair = DatabaseRepair.Begin(Disk, Files, damage, SteppedMember.LogOptions)!;
        RepairStep? last = null;
        foreach (RepairStep step in RepairProtocol.AtStart(new(damage.Kind, IsMarked: true, 2)).Take(200))
        {
            repair.Run(last = step);
            (step as RepairStep.Barrier)?.Index = barrier;
            (step as RepairStep.Fetch)?.Result = Fetch();
        }

        return last;

        FetchResult Fetch()
        {
            if (Disk.FileExists(Files.PageFile) || Disk.FileExists(Files.DamagedPageFile))
                return FetchResult.NoRoom;
            WriteCopy();
            return repair.TryReplace(Copy, out _) ? FetchResult.Installed : FetchResult.Failed;
        }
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

    private void WriteCopy()
    {
        using IFile file = Disk.Open(Copy, FileAccessMode.Create);
        file.Write(0, _copy);
        file.Sync();
    }

    private void Write(SteppedMember leader, int count)
    {
        for (int write = 0; write < count; write++)
            Cluster.Put(leader, "other", $"{write}");
    }
}
