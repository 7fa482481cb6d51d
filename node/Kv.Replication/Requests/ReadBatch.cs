namespace Kv.Replication;

/// <summary>Linearizable reads that share one ReadIndex round. A read that arrives during a round must wait for the
/// next one, because the current round may miss newer commits.</summary>
public sealed class ReadBatch
{
    private readonly TaskCompletionSource<ReadOutcome> _done =
        new(TaskCreationOptions.RunContinuationsAsynchronously);

    private ulong _context;

    public Task<ReadOutcome> Done => _done.Task;

    /// <summary>Whether a new read may join this batch. That requires that its round has not started and that the batch
    /// has not already failed.</summary>
    public bool IsOpen => Volatile.Read(ref _context) == 0 && !_done.Task.IsCompleted;

    /// <summary>Whether the round only confirms leadership, and so does not wait for the read index to be applied.
    /// </summary>
    public bool IsProofOnly { get; init; }

    /// <summary>The read index. Read it only after the round has been confirmed.</summary>
    public ulong Index { get; internal set; }

    /// <summary>The ID of the ReadIndex request; zero until the round starts.</summary>
    internal ulong Context
    {
        get => Volatile.Read(ref _context);
        set => Volatile.Write(ref _context, value);
    }

    /// <summary>The deadline, in replica ticks.</summary>
    internal long Deadline { get; set; }

    internal void Finish(ReadOutcome outcome) => _done.TrySetResult(outcome);
}

/// <summary>The result of a ReadIndex round.</summary>
public enum ReadOutcome
{
    /// <summary>A quorum confirmed the read index and, unless the round only confirms leadership, this member has
    /// applied it.</summary>
    Confirmed,

    LeaderChanged,

    TimedOut,
}
