namespace Kv.Raft;

/// <summary>A node's role in Raft.</summary>
public enum RaftRole
{
    Follower,
    PreCandidate,
    Candidate,
    Leader,
}

/// <summary>The state that is not persisted: the current leader and this node's role.</summary>
public readonly record struct SoftState(NodeId Leader, RaftRole Role);

/// <summary>The result of <see cref="RaftNode.ReadIndex"/>. Once entry <paramref name="Index"/> is applied locally, the
/// store contains everything that was committed when the request was made.</summary>
public readonly record struct ReadState(ulong Context, ulong Index);

/// <summary>A batch of work for the owner of a Raft node, like Ready in etcd's raft. The ordering rules are:
/// <list type="bullet">
/// <item><see cref="Messages"/> may be sent immediately.</item>
/// <item><see cref="MessagesAfterPersist"/> must wait until this output and all earlier ones are on disk.
/// The owner then also calls <see cref="RaftNode.OnPersisted"/> with <see cref="WriteNumber"/>.</item>
/// <item><see cref="Committed"/> may be applied immediately, after the entries of earlier outputs. It holds
/// only persisted entries, so a crash never leaves the store ahead of the log.</item>
/// <item><see cref="Snapshot"/> must be stored before <see cref="Entries"/>, and installed in the store
/// before any later output is applied. An output with a snapshot has no entries to apply.</item>
/// </list>
/// The caller owns this object: <see cref="RaftNode.TakeOutput"/> refills it and keeps no reference. Other
/// threads can therefore read it, and it can be reused when they are done, so batches allocate no lists.</summary>
public sealed class Output
{
    private List<Message> _messages = [];
    private List<Message> _messagesAfterPersist = [];

    /// <summary>The sequence number of the write, or zero if nothing waits for this output to be persisted.</summary>
    public ulong WriteNumber { get; internal set; }

    /// <summary>Whether the write needs an fsync.</summary>
    public bool MustSync { get; internal set; }

    /// <summary>The hard state, if it has changed. Must be written after <see cref="Entries"/>.</summary>
    public HardState? HardState { get; internal set; }

    public Snapshot? Snapshot { get; internal set; }

    /// <summary>Entries to append to the log. If the first index was written before, they replace the log from that
    /// index on.</summary>
    public List<Entry> Entries { get; } = [];

    public IReadOnlyList<Message> Messages => _messages;

    public IReadOnlyList<Message> MessagesAfterPersist => _messagesAfterPersist;

    /// <summary>Entries to apply, in order.</summary>
    public List<Entry> Committed { get; } = [];

    public List<ReadState> ReadStates { get; } = [];

    /// <summary>Tagged local proposals that another leader's entries have overwritten. Their tags will never be
    /// returned as committed. The proposer must not assume that they failed: they may still have been committed through
    /// another node.</summary>
    public List<Entry> Dropped { get; } = [];

    /// <summary>Conflicts with other members that an administrator should investigate.</summary>
    public List<Contradiction> Contradictions { get; } = [];

    public SoftState? SoftState { get; internal set; }

    public bool IsEmpty =>
        HardState is null && Snapshot is null && SoftState is null
        && Entries.Count == 0 && Committed.Count == 0 && ReadStates.Count == 0 && Dropped.Count == 0
        && Contradictions.Count == 0
        && _messages.Count == 0 && _messagesAfterPersist.Count == 0;

    internal void Clear()
    {
        WriteNumber = 0;
        MustSync = false;
        HardState = null;
        Snapshot = null;
        SoftState = null;
        Entries.Clear();
        Committed.Clear();
        ReadStates.Clear();
        Dropped.Clear();
        Contradictions.Clear();
        _messages.Clear();
        _messagesAfterPersist.Clear();
    }

    /// <summary>Swaps this output's empty message lists for the node's filled ones.</summary>
    internal void SwapMessages(ref List<Message> messages, ref List<Message> messagesAfterPersist)
    {
        (_messages, messages) = (messages, _messages);
        (_messagesAfterPersist, messagesAfterPersist) = (messagesAfterPersist, _messagesAfterPersist);
    }
}
