namespace Kv.Raft;

/// <summary>The immediate result of a proposal. An accepted proposal may still be lost in a leader change.</summary>
public enum ProposeOutcome
{
    /// <summary>Appended to this leader's log.</summary>
    Appended,

    /// <summary>Sent to the leader.</summary>
    Forwarded,

    /// <summary>There is no known leader.</summary>
    NoLeader,

    /// <summary>A leadership transfer is in progress. The log must not grow while the target catches up.</summary>
    Transferring,

    /// <summary>The uncommitted entries have reached their size limit.</summary>
    TooManyUncommitted,

    /// <summary>An earlier membership change has not been applied yet, or the cluster must leave joint consensus first.
    /// </summary>
    ConfChangePending,

    /// <summary>The change would leave no voters, or would change more than one voter in a single step.</summary>
    ConfChangeInvalid,
}
