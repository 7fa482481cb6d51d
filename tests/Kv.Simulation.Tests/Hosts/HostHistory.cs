using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing.Members;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>Simulates a long-lived cluster. Its members have different flags, and older etcd versions have left
/// contradictory membership records in their files. It uses a separate random generator, so it does not affect the runs
/// of other seeds.</summary>
internal sealed class HostHistory
{
    // One run in this many has such a history.
    private const int Every = 4;

    private const ulong FirstTerm = 1;
    private const int FlagsApart = 3;

    // Every start reads a segment's unused space, so etcd's 64 MB would take a third of the simulator's time.
    private const int SegmentBytes = 64 * 1024;

    private static readonly ClusterMember Former = new(
        999, ["http://127.0.0.99:2380"], IsLearner: false, "former", ["http://127.0.0.99:2379"]);

    private readonly Random _random;

    private HostHistory(int seed)
    {
        _random = new Random(seed);
        IsRestored = _random.Next(2) == 0;
    }

    /// <summary>Whether the members were restored from another cluster's snapshot.</summary>
    public bool IsRestored { get; }

    public static HostHistory? Of(int seed) => seed % Every == 1 ? new HostHistory(seed) : null;

    /// <summary>A member's <c>--max-learners</c> value.</summary>
    public static int LearnersMaxOf(ulong member) => 1 + (int)(member % FlagsApart);

    /// <summary>A member's minimum lease TTL in seconds, which a real node derives from <c>--election-timeout</c>.
    /// </summary>
    public static long LeaseTtlMinOf(ulong member) => 1 + (long)(member % FlagsApart);

    public bool Chance(double probability) => _random.NextDouble() < probability;

    /// <summary>Makes the membership records in a page file stale, as etcd 3.4 and 3.5 can. Promoted voters are still
    /// marked as learners, a former cluster's members are listed, and the ConfState is that cluster's or is missing.
    /// </summary>
    public void MakeStale(IDisk disk, MemberPlan plan)
    {
        if (!disk.FileExists(plan.Files.PageFile) || !Chance(0.5))
            return;
        using var pages = Backend.Open(
            disk, plan.Files.PageFile, new BackendOptions { CommitLane = new InlineLane(), Pages = plan.Pages });
        if (pages.ConsistentIndex == 0)
            return;
        foreach (ClusterMember member in new MembershipStore(pages).Members)
        {
            if (Chance(0.5))
                Put(pages, member with { IsLearner = !member.IsLearner, Name = "" });
        }

        Put(pages, Former);
        if (Chance(0.5))
            pages.Delete(StoreBucket.Meta, ConfStates.Key);
        else
            pages.Put(StoreBucket.Meta, ConfStates.Key, ConfStates.ToJson(VotersOf([Former])));
        pages.ForceCommit();
    }

    /// <summary>Creates a member's files as <c>etcdctl snapshot restore</c> does: the WAL has the new membership, and
    /// the page file comes from another cluster.</summary>
    public static void Restore(IDisk disk, MemberFiles files, ulong id, ulong cluster, IReadOnlyList<ClusterMember> all)
    {
        disk.CreateDirectory(files.Snapshots);
        using (var pages = PageFile.Open(disk, files.PageFile, new PageFileOptions { GrowBytes = 1 << 16 }))
        {
            using WriteTransaction write = pages.BeginWrite();
            write.CreateBucketIfMissing("members"u8).Put(KeyOf(Former), MemberJson.Encode(Former));
            write.Commit();
        }

        LogConfState conf = ConfStates.ToLog(VotersOf(all));
        ulong last = (ulong)all.Count;
        byte[] document = V2StoreJson.Encode(all, removed: [], version: "");
        SnapDirectory.Save(disk, files.Snapshots, new SnapFile(last, FirstTerm, conf, document));
        using var log = LogWriter.Create(disk, files.Log, new LogMetadata(id, cluster), new LogOptions(SegmentBytes));
        ulong index = 0;
        foreach (ClusterMember member in all)
        {
            var change = new ConfChange(0, ConfChangeType.AddNode, new NodeId(member.Id), MemberJson.Encode(member));
            log.AppendEntry((int)EntryType.ConfChange, FirstTerm, ++index, ConfChangeCodec.Encode(change));
        }

        log.AppendState(new LogState(FirstTerm, Vote: all[0].Id, Commit: last));
        log.AppendSnapshot(new LogSnapshot(last, FirstTerm, conf));
        log.Sync();
        log.Close();
        for (string? folder = files.Snapshots; folder is not null; folder = Path.GetDirectoryName(folder))
            disk.SyncDirectory(folder);
    }

    private static ConfState VotersOf(IEnumerable<ClusterMember> members) =>
        ConfState.Empty with { Voters = [.. members.Select(static member => new NodeId(member.Id))] };

    private static void Put(Backend pages, ClusterMember member) =>
        pages.Put(StoreBucket.Members, KeyOf(member), MemberJson.Encode(member));

    private static byte[] KeyOf(ClusterMember member) =>
        System.Text.Encoding.ASCII.GetBytes(MemberIds.ToText(member.Id));
}
