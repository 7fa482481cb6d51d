namespace Kv.Testing.Linearizability;

/// <summary>A client request with its call and return times, taken from one clock in any unit. An unanswered operation
/// may take effect at any time after its call, or never. A serializable read may return stale data.</summary>
public sealed class Operation(int client, Request request, long called, bool isSerializable)
{
    public int Client => client;

    public Request Request => request;

    public long Called => called;

    public bool IsSerializable => isSerializable;

    /// <summary>The response, or null if none has arrived.</summary>
    public Answer? Answer { get; internal set; }

    /// <summary>The time at which the response arrived.</summary>
    public long Returned { get; internal set; } = long.MaxValue;

    /// <summary>Whether the operation definitely did not, and never will, take effect.</summary>
    public bool IsRefused { get; internal set; }

    public override string ToString()
    {
        string times = Answer is null ? $"[{called}, ?]" : $"[{called}, {Returned}]";
        string outcome = Answer?.ToString() ?? (IsRefused ? "refused" : "unknown");
        return $"client {client} {times} {request}{(isSerializable ? " serializable" : "")} -> {outcome}";
    }
}

/// <summary>One watch event. The value is null for a deletion.</summary>
public sealed record ObservedChange(string Key, StoredValue? Value)
{
    public override string ToString() => Value is { } stored ? $"{Key}={stored}" : $"{Key} deleted";
}

/// <summary>All events of one revision, in order, as received by a watcher of all keys.</summary>
public sealed record Observation(long Revision, IReadOnlyList<ObservedChange> Changes, long SeenAt);

/// <summary>A lease whose end was acknowledged, and the revision at which it ended.</summary>
public sealed record EndedLease(long Lease, long By, long SeenAt);
