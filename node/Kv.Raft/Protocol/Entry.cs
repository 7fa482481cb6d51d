namespace Kv.Raft;

/// <summary>The type of an entry. The values match raftpb.</summary>
public enum EntryType
{
    Normal = 0,
    ConfChange = 1,
    ConfChangeV2 = 2,
}

/// <summary>An entry of the Raft log. It is a struct, so the log is one array and a proposal allocates only its data.
/// The data is never copied and must not be modified.</summary>
/// <param name="tag">An object that the proposer gets back with the entry; see <see cref="Tag"/>.</param>
public readonly struct Entry(EntryId id, EntryType type, ReadOnlyMemory<byte> data, object? tag = null)
{
    public EntryId Id { get; } = id;

    public EntryType Type { get; } = type;

    /// <summary>Empty for the entry with which a leader opens its term.</summary>
    public ReadOnlyMemory<byte> Data { get; } = data;

    /// <summary>An opaque object supplied with a local proposal. It is returned with the committed entry or in
    /// <see cref="Output.Dropped"/>. It is never sent or persisted, so it does not survive a restart.</summary>
    public object? Tag { get; } = tag;

    public ulong Index => Id.Index;

    public ulong Term => Id.Term;

    internal bool ChangesConf => Type != EntryType.Normal;

    /// <summary>The entry's size for message and batch limits: its data plus an estimate of the wire overhead.
    /// </summary>
    public long Bytes => Data.Length + FieldBytes;

    private const int FieldBytes = 16;

    internal Entry WithoutTag() => new(Id, Type, Data);

    public override string ToString() => $"{Id} {Type} {Data.Length} bytes";
}
