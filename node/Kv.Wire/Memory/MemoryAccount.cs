namespace Kv.Memory;

/// <summary>What one connection holds of each part of a <see cref="MemoryBudget"/>. Calls that outlive their connection
/// keep counting here. Thread-safe.</summary>
public sealed class MemoryAccount(MemoryBudget budget)
{
    // More unsent bytes than this do not make a connection faster.
    private const long BufferedBytesMax = 4 << 20;

    public MemoryBudget Budget => budget;

    public MemoryShare Streams { get; } = new(budget.Streams);

    public MemoryShare Requests { get; } = new(budget.Requests);

    public MemoryShare Responses { get; } = new(budget.Responses);

    public MemoryShare Events { get; } = new(budget.Events);

    public MemoryShare Copies { get; } = new(budget.Copies);

    /// <summary>Whether responses may be copied before the client can take them. That is faster, but never necessary.
    /// </summary>
    public bool MayBuffer => Responses.Bytes < BufferedBytesMax && budget.Responses.IsPlentiful;

    /// <summary>The memory of the connection's requests, responses and events. It is zero when no message is in
    /// progress.</summary>
    public long MessageBytes =>
        Requests.Bytes + Responses.Bytes + Responses.Oversize!.Bytes + Events.Bytes + Copies.Bytes
        + Copies.Oversize!.Bytes;

    /// <summary>Whether the connection's messages hold memory that other callers wait for, or were just rejected for.
    /// </summary>
    public bool AreMessagesWanted => Requests.IsWanted || Responses.IsWanted || Events.IsWanted || Copies.IsWanted;
}
