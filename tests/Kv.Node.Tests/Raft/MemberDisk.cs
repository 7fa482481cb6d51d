using Kv.Raft;

namespace Kv.Node.Tests.Raft;

/// <summary>The durable part of a member's log, which survives a crash.</summary>
internal sealed class MemberDisk(RestoredState initial)
{
    private readonly List<Entry> _entries = [.. initial.Entries];

    // A change to only the commit index is not synced, so a crash before the next sync can lose it.
    private HardState _unsynced = initial.HardState;

    public HardState HardState { get; private set; } = initial.HardState;

    public EntryId Compacted { get; private set; } = initial.Compacted;

    /// <summary>The last persisted snapshot. A restart applies it to the store if that had not happened yet.</summary>
    public Snapshot? Snapshot { get; private set; }

    public void Write(Output output)
    {
        if (output.Snapshot is { } snapshot)
        {
            Snapshot = snapshot;
            Compacted = snapshot.Id;
            _entries.Clear();
        }

        Append(output.Entries);
        _unsynced = output.HardState ?? _unsynced;
        if (output.MustSync)
            HardState = _unsynced;
    }

    /// <summary>Simulates a crash during a write, in which only the first entries are persisted.</summary>
    public void WriteTorn(Output output, int entries)
    {
        if (output.Snapshot is null)
            Append(output.Entries.Take(entries));
    }

    public void Compact(ulong index)
    {
        if (index <= Compacted.Index)
            return;

        int count = checked((int)(index - Compacted.Index));
        Compacted = _entries[count - 1].Id;
        _entries.RemoveRange(0, count);
    }

    /// <summary>The entry at <paramref name="index"/>, or null if it was compacted or not yet written.</summary>
    public Entry? Find(ulong index) =>
        index > Compacted.Index && index - Compacted.Index <= (ulong)_entries.Count
            ? _entries[Position(index)]
            : null;

    public RestoredState Restore(MemberStore store)
    {
        if (Snapshot is { } snapshot && snapshot.Id.Index > store.Applied)
            store.Restore(snapshot);

        return new RestoredState
        {
            HardState = HardState,
            Compacted = Compacted,
            Entries = [.. _entries],
            Applied = store.Applied,
            Conf = store.Conf,
        };
    }

    private void Append(IEnumerable<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            int position = Position(entry.Index);
            Assert.InRange(position, 0, _entries.Count);
            _entries.RemoveRange(position, _entries.Count - position);
            _entries.Add(entry.Tag is null ? entry : new Entry(entry.Id, entry.Type, entry.Data));
        }
    }

    private int Position(ulong index) => (int)(index - Compacted.Index - 1);
}
