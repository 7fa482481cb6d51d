using Kv.Raft;
using Kv.Server.Logging;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Observers;

/// <summary>Counts and logs peer messages that contradict this member's Raft state. They can repeat with every
/// heartbeat, so each kind is logged at most once a minute. Not thread-safe.</summary>
internal sealed class ContradictionReporter(NodeDiagnostics diagnostics, TimeProvider time)
{
    private static readonly TimeSpan Silence = TimeSpan.FromMinutes(1);

    private readonly Dictionary<ContradictionKind, long> _reported = [];

    public void OnFound(Contradiction contradiction)
    {
        diagnostics.Metrics.Server.Role.Contradictions.Increment();
        if (_reported.TryGetValue(contradiction.Kind, out long last) && time.GetElapsedTime(last) < Silence)
            return;
        _reported[contradiction.Kind] = time.GetTimestamp();

        ILogger log = diagnostics.Log;
        if (contradiction.Kind == ContradictionKind.FollowerIsAhead)
            Log.FoundFollowerAhead(log, contradiction.Member, contradiction.Index, contradiction.LastIndex);
        else if (contradiction.Kind == ContradictionKind.EntryIsMissing)
            Log.FoundEntryMissing(log, contradiction.Member, contradiction.Index, contradiction.LastIndex);
        else
            Log.FoundOtherCommitted(log, contradiction.Member, contradiction.Index, contradiction.LastIndex);
    }
}
