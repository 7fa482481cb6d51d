using Kv.Raft;
using Kv.Server.Logging;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Counts and logs peer messages that contradict this member's Raft state. They can repeat with every
/// heartbeat, so each kind is logged at most once a minute. Not thread-safe.</summary>
internal sealed class ContradictionReporter(NodeDiagnostics observation, TimeProvider time)
{
    private static readonly TimeSpan Silence = TimeSpan.FromMinutes(1);

    private readonly Dictionary<ContradictionKind, long> _told = [];

    public void OnFound(Contradiction found)
    {
        observation.Metrics.Server.Role.Contradictions.Increment();
        if (_told.TryGetValue(found.Kind, out long last) && time.GetElapsedTime(last) < Silence)
            return;
        _told[found.Kind] = time.GetTimestamp();

        ILogger log = observation.Log;
        if (found.Kind == ContradictionKind.FollowerIsAhead)
            Log.FoundFollowerAhead(log, found.Member, found.Index, found.LastIndex);
        else if (found.Kind == ContradictionKind.EntryIsMissing)
            Log.FoundEntryMissing(log, found.Member, found.Index, found.LastIndex);
        else
            Log.FoundOtherCommitted(log, found.Member, found.Index, found.LastIndex);
    }
}
