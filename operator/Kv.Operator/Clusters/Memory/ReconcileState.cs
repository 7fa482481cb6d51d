using System.Collections.Concurrent;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Observing.Trends;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Preparing.ForMembers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Clusters.Volumes;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Memory;

/// <summary>Per-cluster state kept in memory between reconciles. Losing it only causes delays.</summary>
public sealed class ReconcileState
{
    /// <summary>Observations closer together than this count as one, so that two of them show that a learner is keeping
    /// up.</summary>
    private static readonly TimeSpan ObservationInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The retry delay after a rejected volume expansion. Other actions run in the meantime.</summary>
    private static readonly TimeSpan BetweenResizes = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ulong, (int Looks, long At)> _caughtUp = [];
    private string _awaited = "";
    private TimeSpan _pause;

    /// <summary>The UID of the KvCluster.</summary>
    public string Uid { get; init; } = "";

    /// <summary>The UIDs of the cached claims when the API server last had this object; null before that.</summary>
    public HashSet<string>? ConfirmedClaims { get; set; }

    public int LeaderMoveFailures { get; set; }

    public CrashWindow Crashes { get; } = new();

    public StartDelays Starts { get; } = new();

    public MemberProgress Progress { get; } = new();

    public LastMemberGuard LastMember { get; } = new();

    public OperatorLogin Access { get; } = new();

    public DeletionProtection Protection { get; } = new();

    public RolloutCheck Check { get; } = new();

    public ClientNames Clients { get; } = new();

    public ClusterHistory History { get; } = new();

    public PrefixQuotaKeeper Usage { get; } = new();

    public AdoptionProgress Adoption { get; } = new();

    public bool HasLooked { get; set; }

    /// <summary>One of the operator's members that reached a quorum in the last observation.</summary>
    public MemberEndpoint? Voter { get; set; }

    /// <summary>What the latest pass has seen; null if it failed before that.</summary>
    public PlanContext? View { get; set; }

    /// <summary>Whether all aliases lead to the operator's members.</summary>
    public bool AreAliasesKept { get; set; }

    /// <summary>When and why the last compaction failed.</summary>
    public (DateTimeOffset At, string Why)? CompactionFailure { get; set; }

    /// <summary>Hashes of shared objects as they were last applied, by kind and name.</summary>
    public ConcurrentDictionary<string, string> Applied { get; } = new();

    /// <summary>The last action that the API server rejected.</summary>
    public ClusterAction? Refused { get; set; }

    /// <summary>Other actions run until that restart is tried again, because one of them may make room for it.
    /// </summary>
    public RefusedRollout? RefusedRollout { get; set; }

    /// <summary>The size, error and time of the last rejected volume expansion.</summary>
    public (long Bytes, string Why, long At)? RefusedResize { get; set; }

    /// <summary>The last published event, used to suppress repeats.</summary>
    public (string Reason, string Text) LastEvent { get; set; }

    /// <summary>The next polling delay. It starts short and grows, because most waits either end at once or take long.
    /// </summary>
    /// <param name="most">The upper limit, from the plan.</param>
    public TimeSpan PauseBeforeNext(string awaited, TimeSpan most)
    {
        _pause = _awaited == awaited ? _pause * 1.5 : FirstPause;
        _awaited = awaited;
        if (_pause > most)
            _pause = most;
        return _pause;
    }

    /// <summary>Whether the API server has refused the last attempt at this action.</summary>
    public bool WasRefused(ClusterAction action) => action switch
    {
        ClusterAction.GrowVolume grow => RefusedResize?.Bytes == grow.Bytes,
        ClusterAction.RestartPod => Refused == action || RefusedRollout?.Restart == action,
        ClusterAction.CreatePod or ClusterAction.CreateVolume or ClusterAction.InspectVolume
            or ClusterAction.TakeSnapshot or ClusterAction.TakeLastSnapshot => Refused == action,
        _ => false,
    };

    public void ForgetRefusal(ClusterAction succeeded)
    {
        Refused = null;
        if (succeeded is ClusterAction.GrowVolume)
            RefusedResize = null;
        if (succeeded is ClusterAction.RestartPod { RollsTo.Length: > 0 })
            RefusedRollout = null;
    }

    /// <summary>The error if an expansion to this size was recently rejected.</summary>
    public string? ResizeRefusal(long bytes, TimeProvider clock) =>
        RefusedResize is { } refused && refused.Bytes == bytes && clock.GetElapsedTime(refused.At) < BetweenResizes
            ? refused.Why
            : null;

    /// <summary>Counts the consecutive observations in which a member was caught up.</summary>
    public int CountCaughtUp(ulong id, bool isCaughtUp, TimeProvider clock)
    {
        long now = clock.GetTimestamp();
        if (!isCaughtUp)
        {
            _caughtUp.Remove(id);
            return 0;
        }

        bool isKnown = _caughtUp.TryGetValue(id, out (int Looks, long At) before);
        if (isKnown && clock.GetElapsedTime(before.At, now) < ObservationInterval)
            return before.Looks;
        _caughtUp[id] = (before.Looks + 1, now);
        return before.Looks + 1;
    }
}
