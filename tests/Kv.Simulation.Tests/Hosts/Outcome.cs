using Kv.Store;
using Kv.Testing.Linearizability;

namespace Kv.Simulation.Tests.Hosts;

/// <summary>A member's response to a KV request.</summary>
internal readonly record struct Outcome(KvError Error, Answer? Answer = null)
{
    /// <summary>Whether the error leaves it unknown if the request was applied.</summary>
    public bool IsUnknown => LeavesOpen(Error);

    public static bool LeavesOpen(KvError error) => error is KvError.Timeout
        or KvError.TimeoutDueToLeaderFailure
        or KvError.TimeoutWithoutLeader
        or KvError.TimeoutDueToConnectionLost
        or KvError.LeaderChanged;
}
