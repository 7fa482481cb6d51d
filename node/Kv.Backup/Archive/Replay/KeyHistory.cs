using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Mvccpb;

namespace Kv.Backup;

/// <summary>What a change did to a key.</summary>
public enum KeyOperation
{
    Create,
    Update,
    Delete,

    /// <summary>A client revoked the key's lease. A leader that is etcd, or an earlier release, also logs an expiry in
    /// this way.</summary>
    LeaseRevoked,
    LeaseExpired,
}

/// <summary>One change to a key. The state before it is that of the previous revision.</summary>
/// <param name="Time">The change had been applied by then, in Unix milliseconds.</param>
/// <param name="User">Empty if authentication was off, or a lease expired.</param>
public sealed record KeyChange(
    int Timeline, long Revision, long Time, string User, KeyOperation Operation, ByteString Key, int ValueBytes)
{
    /// <summary>Null for a deletion, and without <see cref="KeyHistory.KeepsValues"/>.</summary>
    public KeyValue? Stored { get; init; }
}

/// <summary>Finds the changes to a key or a prefix by replaying the archive. Only a replay shows which entries took
/// effect, and which keys a transaction, a range or a lease deleted.</summary>
/// <param name="changesMax">The number of changes to keep. Older ones are dropped.</param>
public sealed class KeyHistory(ReadOnlyMemory<byte> wanted, bool isPrefix, int changesMax)
    : IChangeSink, IRevisionSink
{
    private const int KeyBytesMax = 1024;

    private readonly Queue<KeyChange> _changes = new();
    private (string User, KeyOperation Deletion, long Time) _entry = ("", KeyOperation.Delete, 0);
    private (int Timeline, MvccStore? Store) _replayed;
    private long _since;
    private long? _lastRevision;

    /// <summary>Changes up to this revision are ignored.</summary>
    public long AfterRevision { get; init; }

    /// <summary>If set, the changes that this replaced cluster made after its successor took over are ignored.
    /// </summary>
    public EarlierCluster? TakenOver { get; init; }

    /// <summary>Whether the changes have their values and their whole keys. Otherwise very long keys are cut.</summary>
    public bool KeepsValues { get; init; }

    /// <summary>Oldest first.</summary>
    public IReadOnlyCollection<KeyChange> Changes => _changes;

    /// <summary>The number of older changes that were not kept.</summary>
    public long Omitted { get; private set; }

    /// <summary>Whether a part was skipped because a file is damaged.</summary>
    public bool HasMetDamage { get; private set; }

    /// <summary>Set if no key fits the end of the timeline that was added last.</summary>
    public MissingKeyException? MissingKey { get; private set; }

    /// <summary>Adds the changes of one timeline, from its newest base before the time. After a file that is damaged or
    /// encrypted for another key, it goes on from the next base.</summary>
    /// <param name="since">In Unix milliseconds.</param>
    /// <returns>One sentence for each part that was skipped.</returns>
    public async Task<IReadOnlyList<string>> AddAsync(
        TimelineWindow window, long since, Replay replay, CancellationToken cancellationToken)
    {
        IReadOnlyList<BaseRecord> bases = window.Timeline.Bases;
        List<string> skipped = [];
        (_since, replay.Applying, MissingKey) = (since, NoteEntry, null);
        _lastRevision = window.Timeline.Record!.ClusterId == TakenOver?.ClusterId ? TakenOver.Revision : null;
        BaseRecord? start =
            bases.LastOrDefault(each => each.Mark.Time < since || each.Revision <= AfterRevision) ?? bases[0];
        while (start is not null)
        {
            (ulong index, long revision) = (start.Index, start.Revision);
            try
            {
                await replay.BeginAsync(window.Timeline, start, cancellationToken);
                _replayed = (window.Timeline.Number, replay.Store.Parts.Kv);
                replay.Store.Parts.Kv.Changes = this;
                await replay.RunAsync(start, window.End, IsAtEnd, cancellationToken);
                break;
            }
            catch (IOException damage) when (
                damage is MissingKeyException or ArchiveDamagedException or { InnerException: ArchiveDamagedException })
            {
                start = bases.SkipWhile(each => each != start).Skip(1).FirstOrDefault(each => each.Index >= index);
                HasMetDamage |= damage is not MissingKeyException;
                MissingKey = start is null ? damage as MissingKeyException : null;
                skipped.Add(
                    $"The revisions {revision + 1} to {start?.Revision ?? window.Until.Revision} were not searched: "
                    + $"{(damage.InnerException ?? damage).Message}.");
            }

            bool IsAtEnd(ReplayStore store)
            {
                (index, revision) = (store.Index, store.Revision);
                return index >= window.End.Last;
            }
        }

        return skipped;
    }

    public void Publish(long revision, ReadOnlySpan<Change> changes)
    {
        foreach (ref readonly Change change in changes)
        {
            if (Wants(change.Key.Span, change.IsDelete))
                TryAdd(change);
        }
    }

    /// <summary>The store calls this instead of <see cref="Publish"/> for a revision with very many changes, so the
    /// changes are read from the store.</summary>
    public void Restore(long revision) => _replayed.Store!.ReadRevision(new Revision(revision, 0), this);

    public bool Wants(ReadOnlySpan<byte> key, bool isDelete) =>
        _entry.Time >= _since && (isPrefix ? key.StartsWith(wanted.Span) : key.SequenceEqual(wanted.Span));

    public bool TryAdd(in Change change)
    {
        if (change.Revision.Main <= AfterRevision || change.Revision.Main > _lastRevision)
            return true;
        int keyBytes = KeepsValues ? change.Key.Length : Math.Min(change.Key.Length, KeyBytesMax);
        KeyValue? put = change.IsDelete ? null : KeyValue.Parser.ParseFrom(change.KeyValue.Span);
        var found = new KeyChange(
            _replayed.Timeline,
            change.Revision.Main,
            _entry.Time,
            _entry.User,
            put is null ? _entry.Deletion : put.Version == 1 ? KeyOperation.Create : KeyOperation.Update,
            ByteString.CopyFrom(change.Key.Span[..keyBytes]),
            put?.Value.Length ?? 0);
        _changes.Enqueue(KeepsValues ? found with { Stored = put } : found);
        Omitted += _changes.Count > changesMax && _changes.TryDequeue(out _) ? 1 : 0;
        return true;
    }

    private void NoteEntry(ReadOnlySpan<byte> entry, long time)
    {
        if (!LoggedRequest.TryParse(entry, out LoggedRequest request))
            return;
        string user = Encoding.UTF8.GetString(request.UserName);
        _entry = request.Field != InternalRaftRequest.LeaseRevokeFieldNumber ? (user, KeyOperation.Delete, time)
            : request.RepeatsId ? ("", KeyOperation.LeaseExpired, time)
            : (user, KeyOperation.LeaseRevoked, time);
    }
}
