namespace Kv.Testing.Linearizability;

/// <summary>The known facts about one key; see <see cref="Evidence"/>.</summary>
internal sealed class KeyEvidence
{
    private readonly List<(long To, long From)> _untouched = [];
    private readonly List<(long To, long From)> _alive = [];
    private readonly List<(long To, long From)> _accounted = [];
    private readonly SortedSet<long> _puts = [];
    private readonly Dictionary<(long Created, long Modified), long> _versions = [];

    /// <summary>Records that the key was put at this revision.</summary>
    public void AddPut(long revision) => _puts.Add(revision);

    /// <summary>Records that the key's mod revision was <paramref name="modified"/> when read at the given revision.
    /// </summary>
    public void AddModified(long position, long modified)
    {
        _puts.Add(modified);
        _untouched.Add((position, modified));
    }

    public void AddFound(in StoredValue stored, long position)
    {
        AddModified(position, stored.Modified);
        _puts.Add(stored.Created);
        _alive.Add((position, stored.Created));
        _versions[(stored.Created, stored.Modified)] = stored.Version;
    }

    /// <summary>Call this after all facts have been added.</summary>
    public void Seal()
    {
        long[] puts = [.. _puts];
        foreach (((long created, long modified), long version) in _versions)
        {
            int known = CountUpTo(puts, modified) - CountUpTo(puts, created - 1);
            if (known >= version)
                _accounted.Add((modified - 1, created));
        }

        KeepWidest(_untouched);
        KeepWidest(_alive);
        KeepWidest(_accounted);
    }

    /// <summary>Whether the facts permit a put or delete of this key at a revision that has no acknowledged write.
    /// </summary>
    public bool Allows(long revision, bool isDeletion)
    {
        if (IsInside(_untouched, revision))
            return false;
        if (isDeletion)
            return !IsInside(_alive, revision);
        return _puts.Contains(revision) || !IsInside(_accounted, revision);
    }

    private static int CountUpTo(long[] sorted, long revision)
    {
        int found = Array.BinarySearch(sorted, revision);
        return found >= 0 ? found + 1 : ~found;
    }

    // Sorts intervals by their end and gives each the lowest start among itself and all later intervals. One binary
    // search then shows whether a revision is in any interval.
    private static void KeepWidest(List<(long To, long From)> stretches)
    {
        stretches.Sort();
        for (int index = stretches.Count - 2; index >= 0; index--)
        {
            long from = Math.Min(stretches[index].From, stretches[index + 1].From);
            stretches[index] = stretches[index] with { From = from };
        }
    }

    // Intervals exclude their start and include their end.
    private static bool IsInside(List<(long To, long From)> stretches, long revision)
    {
        int low = 0;
        int high = stretches.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            if (stretches[middle].To >= revision)
                high = middle;
            else
                low = middle + 1;
        }

        return low < stretches.Count && stretches[low].From < revision;
    }
}
