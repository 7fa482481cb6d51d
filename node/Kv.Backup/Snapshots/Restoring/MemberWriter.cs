using System.Buffers.Binary;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Turns a staged database into a member of a new cluster. Keys, leases, users and the version are kept. The
/// membership is replaced, and the new WAL starts with one already applied entry per member. Every member must restore
/// the same snapshot with the same settings.</summary>
internal sealed class MemberWriter(IDisk disk, RestoreOptions options, MemberStage stage, TextWriter warnings)
{
    private const ulong FirstTerm = MemberStage.FirstTerm;
    private const int ShrinkStepPages = 2048;

    private readonly ClusterMember[] _members = MemberIdentity.ToMembers(options.Members, options.Token);

    public ulong ClusterId => options.ClusterId;

    /// <summary>The revision with which the member begins. It is known once the member is written.</summary>
    public long FirstRevision { get; private set; }

    public void Write(ReplayedFile replayed)
    {
        RewritePages(replayed);
        SnapDirectory.Save(disk, stage.Snapshots, ToSnapFile());
        WriteLog();
    }

    private ulong LastIndex => (ulong)_members.Length;

    private ConfState Conf => ConfState.Empty with { Voters = [.. _members.Select(member => new NodeId(member.Id))] };

    private void RewritePages(ReplayedFile replayed)
    {
        using PageFile pages = OpenPages();
        WarnOfRepeatedIds(pages);
        if (replayed.Source is { } source)
            Shrink(pages, source.MemberBytesMax(pages.InUseBytes));

        using var write = pages.BeginWrite();
        var members = Empty(pages, write, "members"u8);
        Empty(pages, write, "members_removed"u8);
        DropSeal(pages, write);
        if (options.StartsSealed)
            AddSeal(write);
        if (options.LeaseWaitSeconds > 0)
            LeaseWait.Write(pages, write, options.LeaseWaitSeconds);
        foreach (var member in _members)
            members.Put(KeyOf(member), MemberJson.Encode(member));

        var meta = write.CreateBucketIfMissing("meta"u8);
        PutNumber(meta, "consistent_index"u8, LastIndex);
        PutNumber(meta, "term"u8, FirstTerm);
        meta.Put(ConfStates.Key, ConfStates.ToJson(Conf));
        if (options.RevisionAfter(RestoredRevision.Read(pages)) is { } revision)
            RestoredRevision.Raise(write, revision);
        options.Archiver?.AddTo(pages, write, ClusterId);
        options.Root?.AddTo(pages, write, ClusterId);
        RestoredAuthRevision.Raise(pages, write, options.MinAuthRevision);
        write.Commit();
        FirstRevision = RestoredRevision.Read(pages);
    }

    // The cluster's ID comes from its first members, which may have been removed since.
    private void WarnOfRepeatedIds(PageFile pages)
    {
        using ReadTransaction read = pages.BeginRead();
        if (!_members.Any(member => IsIn("members"u8, member) || IsIn("members_removed"u8, member)))
            return;
        warnings.WriteLine(
            "Warning: this restore repeats the IDs of the old cluster. An old member that returns with its data, or "
            + "an old log in --wal-dir, can undo the restore and all later writes. Restore every member with a new "
            + "--initial-cluster-token, or make sure that neither is used again.");

        bool IsIn(ReadOnlySpan<byte> name, ClusterMember member) =>
            read.TryOpenBucket(name, out Bucket bucket) && bucket.TryGet(KeyOf(member), out _);
    }

    private static byte[] KeyOf(ClusterMember member) => Encoding.ASCII.GetBytes(MemberIds.ToText(member.Id));

    // The quota counts free pages too.
    private static void Shrink(PageFile pages, long bytesMax)
    {
        if (pages.FileBytes <= bytesMax)
            return;
        while (pages.DefragmentSome(ShrinkStepPages).Progress == DefragmentationProgress.Going)
            WorkWatch.Note(WorkUnit.CleanupStep);
    }

    // One pass serves both to verify the file and to open it.
    private PageFile OpenPages()
    {
        VerifyReport report;
        using (var read = PageFile.Open(disk, stage.PageFile, SnapshotRestore.PageOptions with { ReadOnly = true }))
            report = read.Verify(stopsAtDamage: true);
        if (report.Faults is not [var fault, ..])
            return PageFile.Open(disk, stage.PageFile, SnapshotRestore.PageOptions with { EarlierPass = report.Pass });
        if (fault.Finding != PageFile.WrongRows)
            throw new CorruptDataException(DamagedPart.Other, $"{stage.PageFile}, page {fault.Page}", fault.Finding);
        throw new CorruptDataException(
            DamagedPart.Other,
            "the snapshot",
            $"{fault.Finding}. If no better one exists, run 'kv-node data accept' on a copy of the file");
    }

    // Deleting the bucket itself would leave the file without a checksum.
    private static WriteBucket Empty(PageFile pages, WriteTransaction write, ReadOnlySpan<byte> name)
    {
        WriteBucket bucket = write.CreateBucketIfMissing(name);
        using ReadTransaction read = pages.BeginRead();
        if (!read.TryOpenBucket(name, out Bucket stored))
            return bucket;
        Cursor rows = stored.OpenCursor();
        for (bool isThere = rows.SeekFirst(); isThere; isThere = rows.Next())
            bucket.Delete(rows.Key);
        return bucket;
    }

    // A seal stops one cluster, and a restore begins another.
    private static void DropSeal(PageFile pages, WriteTransaction write)
    {
        using ReadTransaction read = pages.BeginRead();
        if (!read.TryOpenBucket("alarm"u8, out Bucket stored))
            return;
        List<AlarmMember> raised = [];
        Cursor rows = stored.OpenCursor();
        try
        {
            for (bool isThere = rows.SeekFirst(); isThere; isThere = rows.Next())
                raised.Add(AlarmMember.Parser.ParseUntrusted(rows.Key));
        }
        catch (InvalidProtocolBufferException)
        {
            throw new CorruptDataException(DamagedPart.Other, "the snapshot", "an alarm cannot be read");
        }

        foreach (AlarmMember alarm in raised.Where(each => Seals.IsPart(each, raised)))
            write.CreateBucketIfMissing("alarm"u8).Delete(alarm.ToByteArray());
    }

    private void AddSeal(WriteTransaction write)
    {
        const ulong Guard = 0;
        ulong seal = Seals.Request(Seals.OfPromotion(ClusterId), isSealed: true).MemberID;
        WriteBucket alarms = write.CreateBucketIfMissing("alarm"u8);
        foreach (ulong member in new[] { seal, Guard })
            alarms.Put(new AlarmMember { MemberID = member, Alarm = AlarmType.Corrupt }.ToByteArray(), []);
    }

    private static void PutNumber(WriteBucket bucket, ReadOnlySpan<byte> key, ulong number)
    {
        Span<byte> value = stackalloc byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(value, number);
        bucket.Put(key, value);
    }

    private SnapFile ToSnapFile() => new(
        LastIndex, FirstTerm, ConfStates.ToLog(Conf), V2StoreJson.Encode(_members, removed: [], version: ""));

    private void WriteLog()
    {
        ulong self = _members.Single(member => member.Name == options.Name).Id;
        using var log = LogWriter.Create(disk, stage.Log, new LogMetadata(self, ClusterId), options.Log);
        ulong index = 0;
        foreach (var member in _members)
        {
            byte[] change = ConfChangeCodec.Encode(MemberIdentity.ToChange(member));
            log.AppendEntry((int)EntryType.ConfChange, FirstTerm, ++index, change);
        }

        // The vote can be for any member, as long as all members record the same one.
        log.AppendState(new LogState(FirstTerm, Vote: _members[0].Id, Commit: index));
        log.AppendSnapshot(new LogSnapshot(index, FirstTerm, ConfStates.ToLog(Conf)));
        log.Sync();
        log.Close();
    }
}
