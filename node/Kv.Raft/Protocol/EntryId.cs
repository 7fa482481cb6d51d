namespace Kv.Raft;

/// <summary>Uniquely identifies a log entry. If two logs contain the same id, they agree on that entry and all earlier
/// ones (the Log Matching property).</summary>
public readonly record struct EntryId(ulong Term, ulong Index) : IComparable<EntryId>
{
    /// <summary>The id that precedes the first entry of a new log.</summary>
    public static EntryId Zero => default;

    /// <summary>Orders logs by how up to date they are: the later last term wins, then the longer log.</summary>
    public int CompareTo(EntryId other) =>
        Term != other.Term ? Term.CompareTo(other.Term) : Index.CompareTo(other.Index);

    public static bool operator <(EntryId left, EntryId right) => left.CompareTo(right) < 0;

    public static bool operator >(EntryId left, EntryId right) => left.CompareTo(right) > 0;

    public static bool operator <=(EntryId left, EntryId right) => left.CompareTo(right) <= 0;

    public static bool operator >=(EntryId left, EntryId right) => left.CompareTo(right) >= 0;

    public override string ToString() => $"{Term}/{Index}";
}
