using System.Diagnostics.CodeAnalysis;

namespace Kv.Raft;

/// <summary>Thrown when this node's own data violates Raft's invariants because its log was emptied, truncated or
/// altered. Continuing could lose acknowledged writes, so the owner must log the message and exit. Messages from other
/// nodes never cause this exception; see <see cref="Contradiction"/>.</summary>
public sealed class RaftSafetyException(string message) : Exception(message)
{
    [DoesNotReturn]
    internal static void Throw(string message) => throw new RaftSafetyException(message);
}
