using System.Diagnostics.CodeAnalysis;
using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Replaces the damaged database file of a member that is not running with a copy of a peer's. The member
/// keeps its ID, its vote and every entry that may be committed, so the cluster forgets nothing. The WAL stays locked
/// meanwhile. Nothing changes before the copy is verified, and each step is durable before the next:
/// <code>
/// step                                                  the start after a crash in this step
/// mark the database as a copy, set the old file aside   repairs again
/// record a snapshot, if the WAL lacks the copy's entry  the same
/// mark the WAL as trusted                               repairs again, without a barrier
/// rename the copy to db, remove the mark                verifies the copy, and continues from it
/// </code>
/// A WAL that does not open is replaced in the second step. Until then, a mark keeps the old file's evidence.
/// </summary>
public sealed class DatabaseRepair : IDisposable
{
    private const int CopyBytes = 1 << 20;
    private const int SectorBytes = 512;

    private readonly IDisk _disk;
    private readonly MemberFiles _files;
    private readonly DatabaseDamage _damage;
    private readonly LogOptions _options;
    private readonly LogSummary _summary = new(default, default, [], 0, 0);
    private readonly LogContents _contents = new(default, default, default, [], [], 0, null);

    // Exactly one of the two is set.
    private readonly LogWriter? _log;
    private readonly LogRebuild? _rebuild;
    private ulong? _applied;
    private ulong _barrier;

    private DatabaseRepair(IDisk disk, MemberFiles files, DatabaseDamage damage, LogOptions options)
    {
        (_disk, _files, _damage, _options) = (disk, files, damage, options);
        try
        {
            if (LogReader.Exists(disk, files.Log))
            {
                _summary = LogReader.Summarize(disk, files.Log);
                LogSnapshot newest = _summary.Snapshots.DefaultIfEmpty().MaxBy(static snapshot => snapshot.Index);
                _contents = LogWriter.Open(disk, files.Log, newest, options, out _log);
            }
        }
        catch (CorruptDataException found)
        {
            Loss = found;
        }

        _rebuild = _log is null ? new LogRebuild(disk, files, options) : null;
        Identity = _rebuild?.Remains.Identity ?? _summary.Metadata;
    }

    /// <summary>Zeros if the WAL no longer has it. The caller then finds it out before a barrier.</summary>
    public LogMetadata Identity { get; set; }

    /// <summary>Whether the WAL itself is in doubt, whatever the database says.</summary>
    public bool IsLogSuspect => _rebuild is not null || _damage.Kind == DamageKind.Log;

    /// <summary>The name under which the damaged file is kept.</summary>
    public string SetAside => IsOutvoted ? _files.OutvotedPageFile : _files.DamagedPageFile;

    /// <summary>Whether the repair would overwrite the file that an earlier lost hash vote set aside. That file was
    /// never proved to be damaged.</summary>
    public bool IsOutvotedAgain =>
        IsOutvoted && _disk.FileExists(_files.OutvotedPageFile) && _disk.FileExists(_files.PageFile);

    /// <summary>Describes the entries that <see cref="RepairStep.FindLostEntries"/> has found to be lost.</summary>
    public CorruptDataException? Loss { get; private set; }

    private string Rewritten => Path.Combine(_files.Snapshots, "tmp-rewritten");

    private bool IsOutvoted => _damage.Kind == DamageKind.Outvoted;

    /// <summary>Returns null if there is no WAL, unless a mark says that it is lost. Its path may be wrong.</summary>
    /// <exception cref="IOException">Another process uses the WAL.</exception>
    public static DatabaseRepair? Begin(IDisk disk, MemberFiles files, DatabaseDamage damage, LogOptions options) =>
        LogReader.Exists(disk, files.Log) || new MemberMarks(disk, files).ReadDamage() is { Kind: DamageKind.Log }
            ? new DatabaseRepair(disk, files, damage, options)
            : null;

    /// <summary>The members, as the WAL and the <c>.snap</c> file have them, or the database if the WAL is suspect. The
    /// list lacks this member if those files are lost, or if the member was still joining.</summary>
    public IReadOnlyList<ClusterMember> ReadMembers()
    {
        if (IsLogSuspect && LogRebuild.ReadOwn(_disk, _files, CheckedMembers) is [_, ..] stored)
            return stored;
        string path = _rebuild is not null && SnapDirectory.Names(_disk, _files.Snapshots) is [.., var newest]
            ? Path.Combine(_files.Snapshots, newest)
            : SnapDirectory.PathOf(_files.Snapshots, _contents.From);
        SnapFile? file = _disk.FileExists(path) ? SnapDirectory.Load(_disk, path, out _) : null;
        var members = (MembershipRecovery.TryRead(file?.Document ?? default)?.Members ?? [])
            .ToDictionary(static member => member.Id);
        foreach (LogEntry entry in _contents.Entries.Where(static entry => entry.Type == (int)EntryType.ConfChange))
        {
            if (!ConfChangeCodec.TryDecode(entry.Data, out ConfChange? change))
                continue;
            if (change.Type == ConfChangeType.RemoveNode && entry.Index <= _contents.State.Commit)
                members.Remove(change.Node.Value);
            else if (ReadMember(change) is { PeerUrls.Count: > 0 } member)
                members[member.Id] = member;
        }

        return [.. members.Values];
    }

    /// <summary>Whether this peer may supply the copy. After a lost hash vote, it must belong to the
    /// majority.</summary>
    public bool MayCopyFrom(ulong member) =>
        member != Identity.NodeId && _rebuild is not { Remains.IsForeign: true }
        && (!IsOutvoted || _damage.OutvotedBy.Contains(member));

    /// <summary>Carries out the part of a step that needs only the disk. The caller does the rest.</summary>
    public void Run(RepairStep step)
    {
        // A crash between the two renames of a rewrite leaves what may be the only sound database under this name.
        if (_damage.IsLogTrusted && !_disk.FileExists(_files.PageFile) && _disk.FileExists(Rewritten))
            TryReplace(Rewritten, isFromPeer: false, out _);
        switch (step)
        {
            case RepairStep.Verify verify:
                verify.Result = Verify();
                break;
            case RepairStep.FindLostEntries evidence:
                evidence.Result = FindEvidence();
                FenceLostLog();
                if (_damage.IsLogTrusted && evidence.Result != LogEvidence.Lost)
                    evidence.Result = LogEvidence.Whole;
                break;
            case RepairStep.KeepRestOfLog keep:
                keep.Source = DoesLogOpen(keep) ? RepairSource.InPlace
                    : _rebuild?.TryHeal(() => Verify() == FileCondition.Sound) == true ? RepairSource.RestOfLog
                    : null;
                keep.HadReadErrors |= _rebuild is { HadReadErrors: true };
                break;
            case RepairStep.RequireIndex require:
                _barrier = require.Index;
                require.IsOwnAhead = _damage.IsAhead || TryMarkAhead();
                break;
            case RepairStep.Rewrite rewrite:
                rewrite.IsDone = TryRewrite(rewrite.From == RepairSource.PageCache);
                break;
            case RepairStep.Fetch:
                DeleteUnfinished();
                break;
            case RepairStep.MakeRoom room:
                room.IsDone = _disk.FileExists(_files.DamagedPageFile) && _disk.FileExists(_files.PageFile);
                if (room.IsDone)
                    _disk.DeleteFile(_files.DamagedPageFile);
                break;
            case RepairStep.Reopen:
                new MemberMarks(_disk, _files).ClearDamage();
                break;
        }
    }

    /// <summary>Tries to repair the file without a peer, by rewriting it from the page cache or from the disk, in case
    /// only one of the two is damaged.</summary>
    public bool TryRewrite(bool isFromCache)
    {
        try
        {
            return TryCopy(_files.PageFile, isFromCache, isFromPeer: false, out _);
        }
        catch (IOException) when (_disk.FileExists(_files.PageFile))
        {
            return false; // a page cannot be read, or the disk has no room
        }
    }

    /// <summary>Installs a copy of a peer's database or snapshot that an administrator has brought.</summary>
    public bool TryInstall(string path, [NotNullWhen(false)] out string? finding) =>
        TryCopy(path, isFromCache: true, isFromPeer: true, out finding);

    /// <param name="copy">A synced file in the snap directory, which is renamed if it is accepted.</param>
    public bool TryReplace(string copy, [NotNullWhen(false)] out string? finding) =>
        TryReplace(copy, isFromPeer: true, out finding);

    public void Dispose()
    {
        _log?.Dispose();
        _rebuild?.Dispose();
    }

    private FileCondition Verify()
    {
        try
        {
            if (!MemberLog.HasDatabase(_disk, _files))
                return FileCondition.Missing;
            if (!IsDiskLikeCache())
                return FileCondition.Differs;
            using var pages = PageFile.Open(_disk, _files.PageFile, new PageFileOptions { ReadOnly = true });
            bool isSound = pages.Verify(stopsAtDamage: true) is { IsClean: true, Pass.MatchesChecksum: true };
            return isSound ? FileCondition.Sound : FileCondition.Damaged;
        }
        catch (CorruptDataException)
        {
            return FileCondition.Damaged;
        }
        catch (IOException)
        {
            return FileCondition.Unreadable;
        }
    }

    // Other programs would take a cut for a torn write. And 10.4.0 leaves its marks without a fence.
    private void FenceLostLog()
    {
        bool isMarked = _damage.Kind == DamageKind.Log && _disk.FileExists(_files.DamageMark);
        try
        {
            if (isMarked || _rebuild is { Remains: { IsCut: true, IsForeign: false } })
                LogFence.Raise(_disk, _files.Log);
        }
        catch (DiskFullException)
        {
            // The repair may make room, and its next round tries again.
        }
    }

    // The cluster's index grows, so a later start could no longer tell.
    private bool TryMarkAhead()
    {
        bool isAhead = IsLogSuspect && _barrier > 0
            && LogRebuild.ReadOwn(_disk, _files, LogRebuild.SnapshotOf)?.Id.Index >= _barrier
            && Verify() == FileCondition.Sound;
        if (isAhead)
            new MemberMarks(_disk, _files).MarkDamage(new(_damage.Finding, DamageKind.Log) { IsAhead = true });
        return isAhead;
    }

    private bool DoesLogOpen(RepairStep.KeepRestOfLog step)
    {
        try
        {
            return LogRebuild.ReadOwn(_disk, _files, LogRebuild.SnapshotOf, () => step.HadReadErrors = true) is { } own
                && MemberLog.Continues(_disk, _files, own.Id.Index, _options);
        }
        catch (CorruptDataException damage)
        {
            step.HadReadErrors = damage.MayBeCached;
            return false;
        }
    }

    private bool IsDiskLikeCache()
    {
        using IFile file = _disk.Open(_files.PageFile, FileAccessMode.Read);
        (byte[] stored, byte[] cached) = (new byte[CopyBytes], new byte[CopyBytes]);
        for (long offset = 0; offset < file.Length; offset += CopyBytes)
        {
            int length = file.ReadUncached(offset, stored);
            if (!stored.AsSpan(0, length).SequenceEqual(cached.AsSpan(0, file.Read(offset, cached))))
                return false;
        }

        return true;
    }

    // The index may itself be the damage. It is believed all the same, because that only costs a barrier.
    private LogEvidence FindEvidence()
    {
        if (IsLogSuspect)
            return LogEvidence.Lost;
        try
        {
            ulong applied = _applied ??=
                MemberLog.HasDatabase(_disk, _files) ? StoreSnapshot.ReadIndex(_disk, _files.PageFile) : 0;
            Loss = applied > _contents.LastIndex ? MemberLog.LostEntries(_files, _contents.LastIndex, applied) : null;
            return Loss is not null ? LogEvidence.Lost : applied > 0 ? LogEvidence.Whole : LogEvidence.None;
        }
        catch (CorruptDataException)
        {
            _applied = 0;
            return LogEvidence.None;
        }
        catch (IOException)
        {
            return LogEvidence.Unreadable;
        }
    }

    // A transfer that a crash has interrupted would take the room of the next.
    private void DeleteUnfinished()
    {
        foreach (string name in _disk.List(_files.Snapshots))
        {
            if (name.StartsWith("tmp", StringComparison.Ordinal))
                _disk.DeleteFile(Path.Combine(_files.Snapshots, name));
        }
    }

    private bool TryCopy(string from, bool isFromCache, bool isFromPeer, [NotNullWhen(false)] out string? finding)
    {
        try
        {
            Copy(from, Rewritten, isFromCache);
            _disk.SyncDirectory(_files.Snapshots);
            return TryReplace(Rewritten, isFromPeer, out finding);
        }
        finally
        {
            if (_disk.FileExists(Rewritten) && (isFromPeer || _disk.FileExists(_files.PageFile)))
                _disk.DeleteFile(Rewritten);
        }
    }

    private bool TryReplace(string copy, bool isFromPeer, [NotNullWhen(false)] out string? finding)
    {
        Snapshot? snapshot = null;
        try
        {
            finding = StoreSnapshot.Read(_disk, copy, store => FindFault(store, out snapshot));
        }
        catch (CorruptDataException damage)
        {
            finding = damage.Finding;
        }

        // Recording the copy in the WAL would hide the loss for good.
        bool isLost = isFromPeer ? FindEvidence() == LogEvidence.Lost : snapshot?.Id.Index > _contents.LastIndex;
        if (isFromPeer && snapshot?.Id.Index < _barrier)
            finding ??= $"it ends before entry {_barrier}";
        if (isLost && !(isFromPeer && _barrier > 0))
            finding ??= "this member's WAL has lost entries, so only a quorum of running peers can repair it";
        if (finding is not null)
            return false;
        var marks = new MemberMarks(_disk, _files);
        if (isFromPeer)
            marks.MarkCopy(snapshot!.Id.Index);
        var trusted = DatabaseDamage.WithTrustedLog(_damage.Finding);
        if (!IsOutvoted)
            marks.MarkDamage(isLost ? new(_damage.Finding, DamageKind.Log) : _barrier > 0 ? _damage : trusted);
        PutAside();
        if (_log is null)
            _rebuild!.BeginAfter(Identity, snapshot!);
        else if (snapshot!.Id.Index > _contents.From.Index && TermAt(snapshot.Id.Index) != snapshot.Id.Term)
            Record(_log, snapshot);
        if (IsOutvoted)
            marks.ClearDamage(); // the next copy then needs a barrier
        else
            marks.MarkDamage(trusted);
        _disk.Rename(copy, _files.PageFile);
        _disk.SyncDirectory(_files.Snapshots);
        marks.ClearDamage();
        return true;
    }

    private string? FindFault(StoreSnapshot store, out Snapshot snapshot)
    {
        bool hasChecksum = store.CheckRows();
        snapshot = LogRebuild.SnapshotOf(store);
        EntryId id = snapshot.Id;
        if (!hasChecksum || id.Term == 0)
            return "it has no checksum";
        if (store.Members.Find(Identity.NodeId) is null)
            return "it does not list this member";
        if (id.Index <= _contents.State.Commit && TermAt(id.Index) is { } term && term != id.Term)
            return $"its entry {id.Index} is not the one that this member has committed, so it has another history";
        return id.Index >= _contents.From.Index || CanReplayFrom(id.Index)
            ? null
            : $"it ends at entry {id.Index}, and this member's WAL does not reach back that far";
    }

    private ulong? TermAt(ulong index) => index == _contents.From.Index ? _contents.From.Term
        : index > _contents.From.Index && index <= _contents.LastIndex
            ? _contents.Entries[(int)(index - _contents.From.Index - 1)].Term
            : null;

    private bool CanReplayFrom(ulong index)
    {
        try
        {
            LogReader.Read(_disk, _files.Log, MemberLog.StartingPoint(_summary, index, _files));
            return true;
        }
        catch (CorruptDataException)
        {
            return false;
        }
    }

    private void PutAside()
    {
        if (!_disk.FileExists(_files.PageFile))
            return;
        using IFile file = _disk.Open(_files.PageFile, FileAccessMode.Read);
        if (!file.TryLock())
            throw new PageFileLockedException(_files.PageFile);
        _disk.Rename(_files.PageFile, SetAside);
        _disk.SyncDirectory(_files.Snapshots);
    }

    // Records the copy in the WAL like a snapshot from the leader. Any entry that this discards is either in the copy
    // or was never committed.
    private void Record(LogWriter log, Snapshot snapshot)
    {
        new SnapshotFiles(_disk, _files).RecordReceived(log, snapshot);
        LogState state = log.State;
        log.AppendState(state.Term >= snapshot.Id.Term
            ? state with { Commit = snapshot.Id.Index }
            : new LogState(snapshot.Id.Term, Vote: 0, snapshot.Id.Index));
        log.Sync();
    }

    private void Copy(string from, string to, bool isFromCache)
    {
        using IFile source = _disk.Open(from, FileAccessMode.Read);
        using IFile target = _disk.Open(to, FileAccessMode.Create);
        byte[] piece = new byte[CopyBytes];
        for (long offset = 0; offset < source.Length; offset += CopyBytes)
        {
            int length = isFromCache ? source.Read(offset, piece) : source.ReadUncached(offset, piece);
            target.Write(offset, piece.AsSpan(0, length - (length % SectorBytes))); // without a snapshot's SHA-256
        }

        target.Sync();
    }

    private static IReadOnlyList<ClusterMember> CheckedMembers(StoreSnapshot store)
    {
        store.CheckRows();
        return store.Members.Members;
    }

    private static ClusterMember? ReadMember(ConfChange change) =>
        change.Type != ConfChangeType.RemoveNode
        && ForwardedEntries.HoldsMember((MemberChange)change.Type, change.Context.Span)
            ? MemberJson.Decode(change.Context.Span, out _) with { Id = change.Node.Value }
            : null;
}
