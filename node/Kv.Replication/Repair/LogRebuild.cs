using Kv.Files;
using Kv.Files.Log;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Writes a new WAL for a stopped member whose own does not open, or lacks entries.</summary>
public sealed class LogRebuild : IDisposable
{
    private readonly IDisk _disk;
    private readonly MemberFiles _files;
    private readonly DamagedLog _log;
    private Snapshot? _own;
    private bool _wasOwnUnreadable;

    /// <exception cref="IOException">Another process uses the WAL, or it cannot be read.</exception>
    public LogRebuild(IDisk disk, MemberFiles files, LogOptions options)
    {
        (_disk, _files, _log) = (disk, files, new DamagedLog(disk, files.Log, options));
        try
        {
            Remains = Read();
        }
        catch (IOException)
        {
            _log.Dispose();
            throw;
        }
    }

    public LogRemains Remains { get; private set; }

    internal bool HadReadErrors => _wasOwnUnreadable || Remains.HasReadErrors;

    /// <summary>Writes a WAL that continues the member's own database with the entries that are left. Returns false if
    /// the two do not say who the member is, or where it stands.</summary>
    /// <remarks>Unless the remains are whole, the member forgets promises, which only a person may decide.</remarks>
    /// <param name="known">The member's identity, in case the WAL has lost it.</param>
    public bool TryKeepRemains(LogMetadata? known = null)
    {
        if (_own is not { Id.Term: > 0 } own || Remains.IsForeign || (Remains.Identity ?? known) is not { } identity
            || !own.Conf.Voters.Concat(own.Conf.Learners).Contains(new NodeId(identity.NodeId)))
        {
            return false;
        }

        // After damage, entries may be left that a lost record had replaced, so none is known to be committed.
        ulong term = Remains.Entries.Aggregate(own.Id.Term, static (most, entry) => Math.Max(most, entry.Term));
        LogState state = Remains.IsWhole
            ? Remains.State
            : new LogState(Math.Max(term, Remains.State.Term) + 1, Vote: identity.NodeId, own.Id.Index);
        Write(identity, state, own, Remains.Entries);
        return true;
    }

    public void Dispose() => _log.Dispose();

    internal static Snapshot SnapshotOf(StoreSnapshot store) =>
        new(new EntryId(store.Term, store.Index), ConfStates.Of(store), store.ToV2StoreJson());

    /// <summary>Returns null if the member's database is missing, or too damaged to tell.</summary>
    /// <param name="onUnreadable">Is called if that is because of a read error, which may pass.</param>
    internal static T? ReadOwn<T>(
        IDisk disk, MemberFiles files, Func<StoreSnapshot, T> look, Action? onUnreadable = null)
        where T : class
    {
        try
        {
            return MemberLog.HasDatabase(disk, files) ? StoreSnapshot.Read(disk, files.PageFile, look) : null;
        }
        catch (CorruptDataException)
        {
            return null;
        }
        catch (UnreadablePageException)
        {
            onUnreadable?.Invoke();
            return null;
        }
    }

    /// <summary>Heals the WAL if it has lost nothing.</summary>
    internal bool TryHeal(Func<bool> isDatabaseSound)
    {
        if (_wasOwnUnreadable)
            Remains = Read();
        return (_own is not null && !Remains.IsForeign && _log.TryDropBefore(Remains.Snapshot, _own.Id.Index))
            || (Remains.IsWhole && isDatabaseSound() && TryKeepRemains());
    }

    /// <summary>Writes a WAL that begins after a peer's database, which must have passed a barrier.</summary>
    internal void BeginAfter(LogMetadata identity, Snapshot copy) =>
        Write(identity, new LogState(copy.Id.Term, Vote: 0, copy.Id.Index), copy, []);

    private LogRemains Read()
    {
        _wasOwnUnreadable = false;
        _own = ReadOwn(_disk, _files, SnapshotOf, () => _wasOwnUnreadable = true);
        return _log.Read(_own?.Id.Index ?? 0, _own?.Id.Term ?? 0);
    }

    private void Write(LogMetadata identity, LogState state, Snapshot from, IReadOnlyList<LogEntry> entries)
    {
        LogConfState conf = ConfStates.ToLog(from.Conf);
        SnapDirectory.Save(_disk, _files.Snapshots, new SnapFile(from.Id.Index, from.Id.Term, conf, from.Data));
        _log.Replace(identity, state, new LogSnapshot(from.Id.Index, from.Id.Term, conf), entries);
    }
}
