using System.Numerics;

namespace Kv.Raft;

/// <summary>The in-memory tail of the Raft log, and the index that each processing stage has reached.
/// <code>
///            Compacted        Applied  HandedOut   Persisted   Written   LastIndex
/// ... dropped ───┤ entries ......│.........│............│..........│..........│
///                            (Committed is at or after HandedOut)
/// </code>
/// Entries are stored in a ring buffer at <c>index mod length</c>. Callers get copies, so other threads
/// can read them while the ring is overwritten.</summary>
internal sealed class RaftLog
{
    private const int RingLengthMin = 64;
    private const int SparseRingPart = 8;

    private readonly WriteQueue _writes;
    private Entry[] _ring;
    private EntryId _compacted;

    // The most recent slice. It is reused for the next follower if the log has not grown.
    private ReadOnlyMemory<Entry> _slice;
    private ulong _sliceFirst;
    private ulong _sliceEnd;

    public RaftLog(RestoredState restored, WriteQueue writes)
    {
        _writes = writes;
        _compacted = restored.Compacted;
        _ring = new Entry[RingLength(restored.Entries.Count)];
        LastIndex = _compacted.Index;
        foreach (Entry entry in restored.Entries)
        {
            if (entry.Index != LastIndex + 1)
            {
                RaftSafetyException.Throw(
                    $"the Raft log is not contiguous: entry {entry.Index} follows entry {LastIndex}");
            }

            Put(entry);
        }

        ulong committed = Math.Max(restored.HardState.Commit, restored.Applied);
        committed = Math.Max(committed, CommittedByConfChanges(restored.Entries));
        if (committed > LastIndex || restored.Applied < _compacted.Index)
        {
            RaftSafetyException.Throw(
                $"the Raft log covers indexes {_compacted.Index} to {LastIndex}, which does not match commit index "
                + $"{committed} and applied index {restored.Applied}");
        }

        Committed = Math.Max(committed, _compacted.Index);
        Applied = restored.Applied;
        HandedOut = restored.Applied;
        Written = LastIndex;
        Persisted = LastIndex;
    }

    /// <summary>The id of the last entry that was dropped from memory.</summary>
    public EntryId Compacted => _compacted;

    public ulong FirstIndex => _compacted.Index + 1;

    /// <summary>The total size of the entries in memory.</summary>
    public long Bytes { get; private set; }

    public ulong LastIndex { get; private set; }

    public EntryId LastId => new(Term(LastIndex), LastIndex);

    public ulong Committed { get; private set; }

    /// <summary>The last index that the store has applied.</summary>
    public ulong Applied { get; private set; }

    /// <summary>The last index that was handed out to be applied.</summary>
    public ulong HandedOut { get; private set; }

    /// <summary>The last index that was handed out to be written.</summary>
    public ulong Written { get; private set; }

    /// <summary>The last index that is durable on this node. Zero while a snapshot that replaces the log is being
    /// written.</summary>
    public ulong Persisted { get; private set; }

    /// <summary>A snapshot that has replaced the log but has not been handed out to be written yet.</summary>
    public Snapshot? UnwrittenSnapshot { get; private set; }

    /// <summary>Whether a snapshot has replaced the log but has not been installed in the store yet.</summary>
    public bool IsRestoring => Applied < _compacted.Index;

    public ref readonly Entry this[ulong index] => ref _ring[Slot(index)];

    public bool TryTerm(ulong index, out ulong term)
    {
        term = 0;
        if (index < _compacted.Index || index > LastIndex)
            return false;

        term = index == _compacted.Index ? _compacted.Term : _ring[Slot(index)].Term;
        return true;
    }

    public bool Contains(EntryId id) => TryTerm(id.Index, out ulong term) && term == id.Term;

    /// <summary>Appends a leader's own entry.</summary>
    public void Append(in Entry entry)
    {
        Invariant.Require(entry.Index == LastIndex + 1);
        Put(entry);
    }

    /// <summary>Appends a leader's entries if this log contains the preceding entry. Conflicting local entries are
    /// removed, and those with a tag are added to <paramref name="dropped"/>.</summary>
    public bool TryAppend(EntryId previous, ReadOnlySpan<Entry> entries, List<Entry> dropped)
    {
        if (!Contains(previous))
            return false;

        int known = 0;
        while (known < entries.Length && Contains(entries[known].Id))
            known++;
        if (known == entries.Length)
            return true; // A stale message must not truncate newer entries (§5.3).

        Invariant.Require(entries[known].Index > Committed);
        Truncate(entries[known].Index - 1, dropped);
        for (int i = known; i < entries.Length; i++)
            Put(entries[i]);
        return true;
    }

    /// <summary>Finds an entry from the leader that conflicts with a locally committed entry.</summary>
    public bool TryFindCommittedConflict(EntryId previous, ReadOnlySpan<Entry> entries, out ulong index)
    {
        index = previous.Index;
        bool isForeign = ConflictsWithCommitted(previous);
        for (int i = 0; i < entries.Length && index < Committed && !isForeign; i++)
        {
            index = entries[i].Index;
            isForeign = ConflictsWithCommitted(entries[i].Id);
        }

        return isForeign;
    }

    public bool TryCommit(ulong index)
    {
        if (index <= Committed)
            return false;

        Invariant.Require(index <= LastIndex);
        Committed = index;
        return true;
    }

    /// <summary>Returns the last entry at or before <paramref name="index"/> whose term is at most
    /// <paramref name="term"/>. A log that has that term at that index cannot match this log at any later entry. If the
    /// entry has been compacted, the returned term is zero.</summary>
    public EntryId FindConflict(ulong index, ulong term)
    {
        while (TryTerm(index, out ulong found))
        {
            if (found <= term || index == 0)
                return new EntryId(found, index);
            index--;
        }

        return new EntryId(0, index);
    }

    /// <summary>Returns the index just before the newest <c>bytes</c> bytes of the log, or the compacted index if the
    /// whole log fits.</summary>
    public ulong IndexBeforeLastBytes(long bytes)
    {
        if (Bytes <= bytes)
            return _compacted.Index;
        ulong index = LastIndex;
        for (long left = bytes - _ring[Slot(index)].Bytes; left >= 0; left -= _ring[Slot(index)].Bytes)
            index--;
        return index;
    }

    /// <summary>Copies entries from <paramref name="first"/> up to a size limit, but at least one. Followers that need
    /// the same entries share the copy.</summary>
    public ReadOnlyMemory<Entry> Slice(ulong first, long bytesMax)
    {
        if (first > LastIndex)
            return default;
        if (_sliceFirst == first && _sliceEnd == LastIndex)
            return _slice;

        ulong last = first;
        long bytes = _ring[Slot(first)].Bytes;
        while (last < LastIndex && bytes + _ring[Slot(last + 1)].Bytes <= bytesMax)
        {
            last++;
            bytes += _ring[Slot(last)].Bytes;
        }

        var copy = new Entry[last - first + 1];
        for (ulong index = first; index <= last; index++)
            copy[index - first] = _ring[Slot(index)].WithoutTag();
        _slice = copy;
        _sliceFirst = first;
        _sliceEnd = LastIndex;
        return _slice;
    }

    public void TakeUnwritten(Output output)
    {
        output.Snapshot = UnwrittenSnapshot;
        UnwrittenSnapshot = null;
        while (Written < LastIndex)
        {
            Written++;
            output.Entries.Add(_ring[Slot(Written)]);
        }
    }

    /// <summary>Hands out entries to apply, up to a size limit but at least one, and returns the size of their data.
    /// Their tags are cleared in the log, which would otherwise keep finished requests alive.</summary>
    public long TakeCommitted(List<Entry> entries, long bytesMax)
    {
        ulong end = Math.Min(Committed, Persisted);
        long bytes = 0;
        long dataBytes = 0;
        while (HandedOut < end)
        {
            ref Entry entry = ref _ring[Slot(HandedOut + 1)];
            bytes += entry.Bytes;
            if (bytes > bytesMax && entries.Count > 0)
                break;

            HandedOut++;
            dataBytes += entry.Data.Length;
            entries.Add(entry);
            if (entry.Tag is not null)
                entry = entry.WithoutTag();
        }

        return dataBytes;
    }

    public void OnPersisted(ulong index) => Persisted = Math.Max(Persisted, index);

    public void OnApplied(ulong index)
    {
        Invariant.Require(index <= HandedOut);
        Applied = Math.Max(Applied, index);
    }

    /// <summary>Whether an entry that is committed and not applied changes the membership.</summary>
    public bool HasUnappliedConfChange()
    {
        for (ulong index = Math.Max(Applied, _compacted.Index) + 1; index <= Committed; index++)
        {
            if (_ring[Slot(index)].ChangesConf)
                return true;
        }

        return false;
    }

    /// <summary>Drops the entries up to <paramref name="index"/>, which must have been applied.</summary>
    public void Compact(ulong index)
    {
        Invariant.Require(index <= Applied);

        // The entries are counted before the drop, so that a steady load does not shrink and grow the ring in turn.
        int count = (int)(LastIndex - _compacted.Index);
        if (_ring.Length > RingLengthMin && count < _ring.Length / SparseRingPart)
            Resize(RingLength(2 * count));
        if (index <= _compacted.Index)
            return;

        ulong term = Term(index);
        for (ulong gone = FirstIndex; gone <= index; gone++)
            Clear(ref _ring[Slot(gone)]);
        _compacted = new EntryId(term, index);
    }

    /// <summary>Replaces the whole log with a snapshot.</summary>
    public void Restore(Snapshot snapshot, List<Entry> dropped)
    {
        Invariant.Require(snapshot.Id.Index > Committed);
        Truncate(_compacted.Index, dropped);
        _writes.Truncate(0);
        _compacted = snapshot.Id;
        UnwrittenSnapshot = snapshot;
        LastIndex = snapshot.Id.Index;
        Committed = LastIndex;
        HandedOut = LastIndex;
        Written = LastIndex;
        Persisted = 0;
    }

    /// <summary>Returns a lower bound for the commit index. A leader proposes a membership change only after applying
    /// the previous one, so all changes but the last are committed, even if a crash lost the commit index. Without this
    /// bound, a node could win an election among an outdated set of voters.</summary>
    private static ulong CommittedByConfChanges(IReadOnlyList<Entry> entries)
    {
        ulong committed = 0;
        ulong last = 0;
        foreach (Entry entry in entries)
        {
            if (entry.ChangesConf)
                (committed, last) = (last, entry.Index);
        }

        return committed;
    }

    private bool ConflictsWithCommitted(EntryId id)
    {
        if (id.Index > Committed)
            return false;
        if (id.Index > _compacted.Index)
            return _ring[Slot(id.Index)].Term != id.Term;

        // The entry is compacted, but terms never fall along a log.
        return id.Term > LastId.Term;
    }

    private ulong Term(ulong index)
    {
        bool isKept = TryTerm(index, out ulong term);
        Invariant.Require(isKept);
        return term;
    }

    private void Truncate(ulong lastKept, List<Entry> dropped)
    {
        for (ulong index = lastKept + 1; index <= LastIndex; index++)
        {
            ref Entry entry = ref _ring[Slot(index)];
            if (entry.Tag is not null)
                dropped.Add(entry);
            Clear(ref entry);
        }

        LastIndex = lastKept;
        Written = Math.Min(Written, lastKept);
        Persisted = Math.Min(Persisted, lastKept);
        _writes.Truncate(lastKept);
        _sliceFirst = 0;
    }

    private void Put(in Entry entry)
    {
        if (LastIndex - _compacted.Index == (ulong)_ring.Length)
            Resize(2 * _ring.Length);

        LastIndex = entry.Index;
        _ring[Slot(LastIndex)] = entry;
        Bytes += entry.Bytes;
    }

    private void Clear(ref Entry entry)
    {
        Bytes -= entry.Bytes;
        entry = default;
    }

    private void Resize(int length)
    {
        Entry[] old = _ring;
        _ring = new Entry[length];
        for (ulong index = FirstIndex; index <= LastIndex; index++)
            _ring[Slot(index)] = old[(int)(index & (ulong)(old.Length - 1))];
    }

    private int Slot(ulong index) => (int)(index & (ulong)(_ring.Length - 1));

    private static int RingLength(int count) =>
        (int)BitOperations.RoundUpToPowerOf2((uint)Math.Max(RingLengthMin, count));
}
