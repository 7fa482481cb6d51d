namespace Kv.Files.Log;

/// <summary>Works out from a WAL's records which term each applied entry has in the end.</summary>
/// <param name="first">The index of the first record. Earlier entries are of no interest.</param>
internal sealed class FinalTerms(ulong first, ulong applied, ulong appliedTerm)
{
    /// <summary>After this much log, a commit index ends the search, so that a long backlog is sent as it is read.
    /// </summary>
    private const long EnoughBytes = 256 * 1024;

    private readonly List<(ulong Index, ulong Term)> _runs = [];
    private ulong _last;
    private ulong _commit;
    private ulong _known;
    private ulong? _searched;
    private long _bytes;

    // A snapshot from the leader replaces the entries before it. Only the committed ones of those are right.
    private (ulong Index, ulong Commit)? _snapshot;

    /// <summary>The last index for which the search need not be repeated.</summary>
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
        // Without the applied entry, which vouches for all before it, only the commit index is evidence.
        bool isWhole = _snapshot is null && TermAt(applied) == appliedTerm;
        _known = isWhole ? applied : Math.Min(applied, _snapshot?.Commit ?? _commit);
    }

    private bool AddEntry(in LogEntry entry)
    {
        // An entry that the snapshot covers shows that a crash kept the snapshot from taking effect.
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
