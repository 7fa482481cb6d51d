namespace Kv.Raft;

/// <summary>What a leader does about a voter with a higher priority.</summary>
public enum Succession
{
    /// <summary>It knows of no such voter.</summary>
    None,

    /// <summary>The voter is silent, behind, stopping or has a slow disk, or was so a moment ago. Or it reaches fewer
    /// voters than the leader.</summary>
    NotSteady,

    /// <summary>A transfer has just made this member the leader, or an attempt of its own is too recent.</summary>
    Holding,
    HandingOver,
}

/// <summary>How much a member should lead. It affects who leads, and never safety. Thread-safe.</summary>
public sealed class LeaderRank(int priority)
{
    private volatile bool _isPreferred;
    private volatile bool _isLeaving;
    private ulong _heir;

    public ulong Priority => (ulong)priority + (_isPreferred ? 1UL : 0);

    /// <summary>Raises the priority by one.</summary>
    public bool IsPreferred
    {
        get => _isPreferred;
        set => _isPreferred = value;
    }

    /// <summary>Whether the member is about to stop, so that no leader should choose it.</summary>
    public bool IsLeaving
    {
        get => _isLeaving;
        set => _isLeaving = value;
    }

    /// <summary>On a leader, the steady follower with the highest priority, if that is above zero.</summary>
    public NodeId Heir
    {
        get => new(Volatile.Read(ref _heir));
        internal set => Volatile.Write(ref _heir, value.Value);
    }

    /// <summary>Runs on the Raft thread, with the voter in question. Set it only before the start.</summary>
    public Action<Succession, NodeId>? Changed { get; set; }
}
