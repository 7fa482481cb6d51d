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

/// <summary>What the operator remembers about one cluster between passes. This state is only in memory, because its
/// loss in a restart causes delays, but no wrong decision.</summary>
public sealed class ReconcileState
{
    /// <summary>The shortest time between two observations of a member that count separately. A learner is promoted to
    /// a voter only after it has been caught up in two observations, and two that follow each other at once would not
    /// show that it keeps up.</summary>
    private static readonly TimeSpan ObservationInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>The time before a volume expansion that the API server has refused is tried again. Other actions run in
    /// the meantime.</summary>
    private static readonly TimeSpan BetweenResizes = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan FirstPause = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<ulong, (int Count, long At)> _caughtUp = [];
    private string _awaited = "";
    private TimeSpan _pause;

    /// <summary>The UID of the KvCluster.</summary>
    public string Uid { get; init; } = "";

    /// <summary>The UIDs of the cluster's cached claims at the time when the API server last confirmed that the
    /// KvCluster exists; null before the first confirmation. If the claims change, the API server is asked again,
    /// because a stale cache may show a deleted KvCluster beside claims that were restored for a new one.</summary>
    public HashSet<string>? ConfirmedClaims { get; set; }

    /// <summary>The number of leadership transfers that have failed in a row.</summary>
    public int LeaderMoveFailures { get; set; }

    public CrashWindow Crashes { get; } = new();

    public StartDelays Starts { get; } = new();

    public MemberProgress Progress { get; } = new();

    public LastMemberGuard LastMember { get; } = new();

    public OperatorLogin Access { get; } = new();

    public RecordingMemory Recording { get; } = new();

    public RolloutCheck RolloutCheck { get; } = new();

    public PastCheck PastCheck { get; } = new();

    public ClientNames Clients { get; } = new();

    public OldCertificateWatch OldCertificates { get; } = new();

    public ClusterHistory History { get; } = new();

    public PrefixQuotaKeeper PrefixQuotas { get; } = new();

    public AdoptionProgress Adoption { get; } = new();

    /// <summary>Whether this operator process has observed the cluster at least once.</summary>
    public bool HasLooked { get; set; }

    /// <summary>The endpoint of a member that reached a quorum in the last observation; null if no member did. Members
    /// of an etcd cluster that is being adopted do not count.</summary>
    public MemberEndpoint? Voter { get; set; }

    /// <summary>The desired and observed state from which the latest pass has planned; null if that pass has not
    /// reached its plan.</summary>
    public PlanContext? View { get; set; }

    /// <summary>Whether every Service alias leads to the operator's members.</summary>
    public bool AreAliasesKept { get; set; }

    /// <summary>The time and the error of the operator's last compaction of the key history if it failed; otherwise
    /// null.</summary>
    public (DateTimeOffset At, string Why)? CompactionFailure { get; set; }

    /// <summary>What step 1 of a pass has last written to Kubernetes, so that later passes do not repeat the write. For
    /// an object such as a Service, the key is its kind and name, and the value is the hash of the applied object, or
    /// empty if the object was deleted.</summary>
    public ConcurrentDictionary<string, string> Applied { get; } = new();

    public RefusalMemory Refusals { get; } = new();

    /// <summary>Whether the last pass has met a refusal that its plan did not expect, or has had to put other work off
    /// for a retry. The next pass then follows at once, so that the later rules get their turn.</summary>
    public bool MayHaveOtherWork { get; set; }

    /// <summary>The restart of a rolling update that the API server has refused; null if there is none. Other actions
    /// run until the restart is tried again, because one of them may make room for the new pod.</summary>
    public RefusedRollout? RefusedRollout { get; set; }

    /// <summary>The size, the error and the timestamp of the last volume expansion if the API server refused it;
    /// otherwise null.</summary>
    public (long Bytes, string Why, long At)? RefusedResize { get; set; }

    /// <summary>Returns the delay before the next pass while the plan waits. The delay starts short and grows for as
    /// long as the plan waits for the same thing, because most waits either end at once or take long.</summary>
    /// <param name="awaited">The description of what the plan waits for.</param>
    /// <param name="pauseMax">The longest delay to return.</param>
    public TimeSpan PauseBeforeNext(string awaited, TimeSpan pauseMax)
    {
        _pause = _awaited == awaited ? _pause * 1.5 : FirstPause;
        _awaited = awaited;
        if (_pause > pauseMax)
            _pause = pauseMax;
        return _pause;
    }

    /// <summary>Whether the API server has refused the last attempt at this action. The pass then retries the action
    /// before it saves the status, so that the status does not alternate between "in progress" and "blocked".</summary>
    public bool WasRefused(ClusterAction action, PlanContext context) => action switch
    {
        ClusterAction.GrowVolume grow when RefusedResize?.Bytes == grow.Bytes => true,
        ClusterAction.RestartPod when RefusedRollout?.Restart == action => true,

        // The intent of an action must be saved before the action runs. The refused attempt has saved it, unless the
        // action now has another intent.
        ClusterAction.DeletePod delete when delete.Failure is not null || delete.RollsTo is not null =>
            context.RefusalOf(action)?.Action is ClusterAction.DeletePod refused &&
            (refused.Failure, refused.RollsTo) == (delete.Failure, delete.RollsTo),
        _ => context.RefusalOf(action) is not null,
    };

    /// <summary>Forgets the API server's earlier refusal of an action that has now succeeded.</summary>
    public void ForgetRefusal(ClusterAction succeeded)
    {
        Refusals.Forget(succeeded);
        if (succeeded is ClusterAction.GrowVolume)
            RefusedResize = null;
        if (succeeded is ClusterAction.RestartPod { RollsTo.Length: > 0 })
            RefusedRollout = null;
    }

    /// <summary>Returns the API server's error if it has recently refused to expand a volume to this size; otherwise
    /// null.</summary>
    public string? ResizeRefusal(long bytes, TimeProvider clock) =>
        RefusedResize is { } refused && refused.Bytes == bytes && clock.GetElapsedTime(refused.At) < BetweenResizes
            ? refused.Why
            : null;

    /// <summary>Adds an observation of the member with this ID, and returns the number of consecutive observations in
    /// which the member had caught up with the others.</summary>
    public int CountCaughtUp(ulong id, bool isCaughtUp, TimeProvider clock)
    {
        long now = clock.GetTimestamp();
        if (!isCaughtUp)
        {
            _caughtUp.Remove(id);
            return 0;
        }

        // An observation that follows the previous one too closely is not counted, because it shows nothing new.
        bool isKnown = _caughtUp.TryGetValue(id, out (int Count, long At) before);
        if (isKnown && clock.GetElapsedTime(before.At, now) < ObservationInterval)
            return before.Count;
        _caughtUp[id] = (before.Count + 1, now);
        return before.Count + 1;
    }
}
