using System.Buffers.Binary;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Primitives;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Creates the data directory for a member of a new cluster from a snapshot. Keys, leases, users and the
/// version are kept. The membership is replaced, and the new WAL starts with one already applied entry per member.
/// Every member must restore the same snapshot with the same settings.
/// <para>The WAL is written last, so a node cannot start on a partly restored directory.</para></summary>
public sealed class SnapshotRestore(IDisk disk, RestoreOptions options)
{
    private const ulong FirstTerm = 1;
    private const int ShrinkStepPages = 2048;

    private readonly MemberFiles _files = new(options.DataDirectory, options.WalDirectory);
    private readonly ClusterMember[] _members = MemberIdentity.ToMembers(options.Members, options.Token);

    /// <summary>As in a member, a quarter of the memory is left for the key index.</summary>
    internal static PageFileOptions PageOptions =>
        new() { CacheBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4 * 3 };

    public void Run(string snapshot)
    {
        UserFile.RequireDatabase(disk, "open", snapshot);
        Prepare();
        SnapshotCopy.Extract(disk, snapshot, _files.PageFile, options.SkipsHashCheck);
        Finish();
    }

    /// <summary>Restores from a stream.</summary>
    /// <param name="snapshot">The bytes of a snapshot file.</param>
    /// <param name="name">The snapshot's name in error messages.</param>
    /// <param name="cancellationToken">Aborts the restore, which leaves the directory unusable.</param>
    /// <returns>The SHA-256 of the pages, in hexadecimal.</returns>
    public async Task<string> RunAsync(Stream snapshot, string name, CancellationToken cancellationToken)
    {
        Prepare();
        string hash = await SnapshotCopy.ExtractAsync(
            disk, snapshot, name, _files.PageFile, options.SkipsHashCheck, cancellationToken);
        Finish();
        return hash;
    }

    /// <summary>Restores a page file that the caller writes.</summary>
    /// <param name="write">Gets the file's path.</param>
    public async Task RunAsync(Func<string, Task<ReplayedFile>> write)
    {
        Prepare();
        Finish(await write(_files.PageFile));
    }

    private void Prepare()
    {
        RefuseIfNotEmpty("data-dir", options.DataDirectory);
        RefuseIfNotEmpty("wal-dir", _files.Log);
        disk.CreateDirectory(_files.Snapshots);
    }

    private void Finish(ReplayedFile? replayed = null)
    {
        RewritePages(replayed);
        SnapDirectory.Save(disk, _files.Snapshots, ToSnapFile());
        WriteLog();
    }

    private ulong LastIndex => (ulong)_members.Length;

    private ulong ClusterId => MemberIds.OfCluster(_members.Select(member => member.Id));

    private ConfState Conf => ConfState.Empty with { Voters = [.. _members.Select(member => new NodeId(member.Id))] };

    private void RefuseIfNotEmpty(string option, string directory)
    {
        if (disk.DirectoryExists(directory) && disk.List(directory).Any(name => name != LogCreation.LostAndFound))
            throw new CommandFailedException($"{option} \"{directory}\" not empty or could not be read");
    }

    private void RewritePages(ReplayedFile? replayed)
    {
        using PageFile pages = OpenPages();
        if (replayed?.Source is { } source)
            Shrink(pages, source.MemberBytesMax(pages.InUseBytes));

        using var write = pages.BeginWrite();
        var members = Empty(pages, write, "members"u8);
        Empty(pages, write, "members_removed"u8);
        DropSeal(pages, write);
        foreach (var member in _members)
            members.Put(Encoding.ASCII.GetBytes(MemberIds.ToText(member.Id)), MemberJson.Encode(member));

        var meta = write.CreateBucketIfMissing("meta"u8);
        PutNumber(meta, "consistent_index"u8, LastIndex);
        PutNumber(meta, "term"u8, FirstTerm);
        meta.Put(ConfStates.Key, ConfStates.ToJson(Conf));
        long highest = checked(RestoredRevision.Read(pages) + (replayed?.SkippedRevisions ?? 0));
        if (options.MinRevision > highest)
            RestoredRevision.Raise(pages, write, options.MinRevision);
        else if (options.BumpRevision > 0)
            RestoredRevision.Raise(pages, write, checked(highest + options.BumpRevision));
        options.Root?.AddTo(pages, write, ClusterId);
        write.Commit();
    }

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
        using (var read = PageFile.Open(disk, _files.PageFile, PageOptions with { ReadOnly = true }))
            report = read.Verify();
        if (report.Faults is not [var fault, ..])
            return PageFile.Open(disk, _files.PageFile, PageOptions with { EarlierPass = report.Pass });
        if (fault.Finding != PageFile.WrongRows)
            throw new CorruptDataException($"{_files.PageFile}, page {fault.Page}", fault.Finding);
        throw new CorruptDataException(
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
            throw new CorruptDataException("the snapshot", "an alarm cannot be read");
        }

        foreach (AlarmMember alarm in raised.Where(each => Seals.IsPart(each, raised)))
            write.CreateBucketIfMissing("alarm"u8).Delete(alarm.ToByteArray());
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
        using var log = LogWriter.Create(disk, _files.Log, new LogMetadata(self, ClusterId), new LogOptions());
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
