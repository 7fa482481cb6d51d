using Kv.Primitives;

namespace Kv.Server.Http;

/// <summary>The node state that the HTTP endpoints need.</summary>
public interface INodeHealth
{
    bool HasLeader { get; }

    bool IsLearner { get; }

    /// <summary>The alarms that are raised on any member: <c>NOSPACE</c>, <c>CORRUPT</c>.</summary>
    IReadOnlyList<string> Alarms { get; }

    /// <summary>Describes the call that this member's disk does not complete; null if there is none.</summary>
    string? DiskStall => null;

    /// <summary>Says that this member rejects writes for lack of memory; null if it does not.</summary>
    string? WriteError { get; }

    NodeVersions Versions { get; }

    RaftSummary Raft { get; }

    /// <summary>Performs a test read. Returns null on success, otherwise etcd's error text.</summary>
    ValueTask<string?> TryReadAsync(bool isLinearizable, CancellationToken cancellationToken);
}

/// <summary>This member's Raft status.</summary>
/// <param name="State"><c>StateLeader</c>, <c>StateFollower</c>, <c>StateCandidate</c> or <c>StatePreCandidate</c>.
/// </param>
public sealed record RaftSummary(
    ulong Id, ulong Term, ulong Vote, ulong Commit, ulong Leader, string State, ulong Applied);
