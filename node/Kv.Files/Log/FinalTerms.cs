namespace Kv.Files.Log;

/// <summary>Determines the final term of each applied entry from a WAL's records. The WAL can hold several entries with
/// the same index, because a new leader may overwrite uncommitted ones.</summary>
/// <param name="first">The index of the first record. Earlier entries are of no interest.</param>
internal sealed class FinalTerms(ulong first, ulong applied, ulong appliedTerm)
{
    /// <summary>After this many bytes, the search stops at the next usable commit index, so that a long backlog can be
    /// streamed without being scanned to its end first.</summary>
    private const long EnoughBytes = 256 * 1024;

    private readonly List<(ulong Index, ulong Term)> _runs = [];
    private ulong _last;
    private ulong _commit;
    private ulong _known;
    private ulong? _searched;
    private long _bytes;

    // A snapshot from the leader replaces the entries before it. Only the committed entries can be trusted.
    private (ulong Index, ulong Commit)? _snapshot;

    /// <summary>The last index that this search covers. Later entries need a new search.</summary>
    public ulong Searched => _searched ?? applied;

    /// <summary>Returns 0 if the WAL has no entry at this index that is known to be committed.</summary>
    public ulong Of(ulong index) => index <= _known ? TermAt(index) : 0;

    /// <returns>False once later records cannot change the result.</returns>
    public bool Add(in Frame frame)
    {
        _bytes += frame.Content.Length;
        switch (frame.Type)
        {
            case RecordType.Entry when RecordContent.TryReadEntry(frame.Content, out LogEntry entry, out _):
                return AddEntry(entry);
            case RecordType.State when RecordContent.TryReadState(frame.Content, out LogState state):
                _commit = state.Commit;
                if (_bytes < EnoughBytes || _snapshot is not null || _commit < first || _commit > _last)
                    break;
                _searched = Math.Min(applied, _commit);
                return false;
            case RecordType.Snapshot when RecordContent.TryReadSnapshot(frame.Content, out LogSnapshot snapshot):
                if (snapshot.Index >= first && TermAt(snapshot.Index) != snapshot.Term)
                    _snapshot ??= (snapshot.Index, _commit);
                break;
        }

        return true;
    }

    /// <summary>Call after the last record.</summary>
    public void Finish()
    {
        // If the WAL has the applied entry, all earlier entries are final. Otherwise only the committed ones are.
        bool isWhole = _snapshot is null && TermAt(applied) == appliedTerm;
        _known = isWhole ? applied : Math.Min(applied, _snapshot?.Commit ?? _commit);
    }

    private bool AddEntry(in LogEntry entry)
    {
        // An entry after the snapshot ends the search. An entry at or below the snapshot's index shows that the member
        // crashed before installing the snapshot, which is then ignored.
        if (entry.Index > _snapshot?.Index)
            return false;
        _snapshot = null;
        while (_runs.Count > 0 && _runs[^1].Index >= entry.Index)
            _runs.RemoveAt(_runs.Count - 1);
        if (_runs.Count == 0 || _runs[^1].Term != entry.Term)
            _runs.Add((entry.Index, entry.Term));
        _last = entry.Index;
        return (entry.Index, entry.Term) != (applied, appliedTerm);
    }

    private ulong TermAt(ulong index)
    {
        for (int run = _runs.Count - 1; run >= 0 && index <= _last; run--)
        {
            if (_runs[run].Index <= index)
                return _runs[run].Term;
        }

        return 0;
    }
}
