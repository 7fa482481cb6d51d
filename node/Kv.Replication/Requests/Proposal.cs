using System.Threading.Tasks.Sources;
using Kv.Store;

namespace Kv.Replication;

/// <summary>A pooled, awaitable write request. It is attached to its log entry, so the apply thread needs no lookup to
/// find it.
/// <para>The apply thread and the replica's timeout may race to complete it; the first to claim it sets the result. A
/// proposal that timed out is not returned to the pool, because its log entry may still refer to it.</para></summary>
public sealed class Proposal : IValueTaskSource<KvError>
{
    private const long Waiting = 1;
    private const long RoundStep = 2;

    // Continuations run inline, so one pool thread handles a whole batch of completions.
    private ManualResetValueTaskSourceCore<KvError> _outcome;

    // Twice the round, plus one while the proposal is pending. One compare-and-swap thus checks the round and claims
    // it.
    private long _state;

    /// <summary>The bytes of the log entry; owned by the log from the moment of proposing.</summary>
    public ReadOnlyMemory<byte> Entry { get; private set; }

    /// <summary>The response, which the apply thread writes.</summary>
    public Reply Reply { get; } = new();

    /// <summary>The result of a completed proposal.</summary>
    public KvError Error { get; private set; }

    /// <summary>When the entry was applied, by the apply observer's clock. 0 if it was not applied or there is no
    /// observer.</summary>
    public long AppliedAt { get; internal set; }

    /// <summary>Whether the proposal's continuation only copies the response, so that the apply thread may run it. Set
    /// it after proposing, and before registering the continuation.</summary>
    public bool HasShortContinuation { get; set; }

    /// <summary>If nonzero, the proposal is accepted only while this member is the leader of this term.</summary>
    internal ulong OnlyInTerm { get; private set; }

    /// <summary>Receives the proposal's progress; null unless the request is traced.</summary>
    internal IProposalTrace? Trace { get; private set; }

    /// <summary>A generation counter that identifies the current use of this pooled object; see <see cref="TryClaim"/>.
    /// </summary>
    internal long Round => Volatile.Read(ref _state) / RoundStep;

    internal bool MayBePooled { get; private set; }

    private bool IsInBacklog { get; set; }

    /// <summary>Prepares the proposal for a new request. The returned task must be awaited exactly once.</summary>
    public ValueTask<KvError> Begin(ReadOnlyMemory<byte> entry, IProposalTrace? trace = null, ulong onlyInTerm = 0)
    {
        Entry = entry;
        Trace = trace;
        OnlyInTerm = onlyInTerm;
        MayBePooled = true;
        AppliedAt = 0;
        HasShortContinuation = false;
        _outcome.Reset();
        Volatile.Write(ref _state, ((Round + 1) * RoundStep) + Waiting);
        return new ValueTask<KvError>(this, _outcome.Version);
    }

    public KvError GetResult(short token) => _outcome.GetResult(token);

    public ValueTaskSourceStatus GetStatus(short token) => _outcome.GetStatus(token);

    public void OnCompleted(
        Action<object?> continuation, object? state, short token, ValueTaskSourceOnCompletedFlags flags) =>
        _outcome.OnCompleted(continuation, state, token, flags);

    /// <summary>Whether the given round is still pending.</summary>
    internal bool IsWaiting(long round) => Volatile.Read(ref _state) == (round * RoundStep) + Waiting;

    /// <summary>Takes the exclusive right to complete the given round. Returns false if it is already claimed or
    /// finished.</summary>
    internal bool TryClaim(long round)
    {
        long ended = round * RoundStep;
        return Interlocked.CompareExchange(ref _state, ended, ended + Waiting) == ended + Waiting;
    }

    /// <summary>Sets the result that <see cref="Tell"/> will deliver. The caller must have claimed the proposal.
    /// </summary>
    internal void Settle(KvError error, bool entryMayStillCome)
    {
        Error = error;
        MayBePooled = !entryMayStillCome;
    }

    /// <summary>Drops the request and the response, which a pooled proposal would otherwise keep in memory.</summary>
    internal void Clear()
    {
        Entry = default;
        Reply.Clear();
    }

    internal void EnterBacklog() => IsInBacklog = true;

    /// <summary>Clears the backlog flag and returns whether it was set.</summary>
    internal bool TryLeaveBacklog()
    {
        bool was = IsInBacklog;
        IsInBacklog = false;
        return was;
    }

    internal void Tell() => _outcome.SetResult(Error);
}
