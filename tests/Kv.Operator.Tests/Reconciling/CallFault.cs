namespace Kv.Operator.Tests.Reconciling;

/// <summary>A fault injected into one of the operator's calls.</summary>
public enum CallFault
{
    None,

    /// <summary>The operator crashes before the call takes effect.</summary>
    DiesBefore,

    /// <summary>The call takes effect, and the operator crashes before it sees the response.</summary>
    DiesAfter,

    /// <summary>A write conflict (409).</summary>
    Conflict,

    /// <summary>A server error (500); the call has no effect.</summary>
    ServerFault,

    /// <summary>Throttling (429) that outlasts the client's retries; the call has no effect.</summary>
    Busy,

    /// <summary>The request is lost and has no effect.</summary>
    LostBefore,

    /// <summary>The call takes effect, but its response is lost.</summary>
    LostAfter,
}
