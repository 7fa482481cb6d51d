using Kv.Replication;

namespace Kv.Server.Opening;

/// <summary>A member's worker threads (lanes), except the replica and WAL threads, which run their own loops. See the
/// table of lanes in node/README.md.</summary>
internal sealed class MemberLanes(Action<string, Exception> onFault) : IDisposable
{
    public ThreadLane Apply { get; } = new("apply", onFault);

    public ThreadLane Commit { get; } = new("commit", onFault);

    public ThreadLane Compaction { get; } = new("compaction", onFault);

    public ThreadLane Watch { get; } = new("watch", onFault);

    /// <summary>Drains and stops each lane, producers before their consumers.</summary>
    public void Dispose()
    {
        Apply.Dispose();
        Compaction.Dispose();
        Watch.Dispose();
        Commit.Dispose();
    }
}
