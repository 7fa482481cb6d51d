using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>Everything that is known about one member: its record in the status, its pod, its volume, its entry in
/// etcd's member list, and the status that it has reported (its answer).</summary>
public sealed class MemberContext(
    PlanContext context,
    MemberRecord record,
    ObservedPod? pod,
    ObservedVolume? volume,
    MemberEntry? entry,
    ObservedMemberStatus? answer)
{
    public MemberRecord Record => record;

    public string Name => record.Name;

    public ObservedPod? Pod => pod;

    public ObservedVolume? Volume => volume;

    /// <summary>The entry in the member list; null if the member is not listed or the list is unavailable.</summary>
    public MemberEntry? Entry => entry;

    public ObservedMemberStatus? Answer => answer;

    public bool IsVoter => entry is { IsLearner: false };

    public bool IsLearner => entry is { IsLearner: true };

    public bool IsLeader => entry is not null && entry.Id == context.LeaderId;

    /// <summary>Whether the member is a voter that responds with the expected identity, serves linearizable reads, is
    /// caught up with the leader, and is not suspected of corruption.</summary>
    public bool IsHealthy => entry is not null && context.IsHealthy(entry);

    /// <summary>Whether the member is healthy, or has only just missed a check while its pod is ready. One lost
    /// response must not get a serving member removed.</summary>
    public bool IsServing => IsHealthy || HasJustMissedCheck();

    /// <summary>Whether the member is a healthy voter that would survive a restart, because its volume is intact and
    /// holds this cluster's data.</summary>
    public bool IsSound => IsHealthy && HasData;

    /// <summary>Whether the member is being replaced only to move it to a better node or zone.</summary>
    public bool IsMoving => record is { Phase: MemberPhase.Replacing, Cause: ReplacementCause.Placement };

    /// <summary>Whether the member was a voter and is being replaced because of a problem. A move to a better node and
    /// an aborted join are not failures.</summary>
    public bool HasFailed => record is
    {
        Phase: MemberPhase.Replacing,
        Cause: not (ReplacementCause.Placement or ReplacementCause.JoinAborted),
    };

    /// <summary>The node and zone of the member's pod, or null if the member has no pod or the pod is not
    /// scheduled.</summary>
    public Place? Place => pod is { Node.Length: > 0 } ? new Place(pod.Node, pod.Zone) : null;

    /// <summary>Whether the member has a pod that is not terminating, and whose settings differ from the
    /// spec's.</summary>
    public bool IsOutdated => pod is { IsTerminating: false } && pod.Template != context.Desired.Template;

    /// <summary>Whether the pod has the desired template and is not terminating. A terminating pod may still respond,
    /// but that proves nothing about its replacement.</summary>
    public bool IsUpdated => pod is { IsTerminating: false } && pod.Template == context.Desired.Template;

    /// <summary>Whether the member is down: it does not respond and its pod is not ready.</summary>
    public bool IsDown => answer is null && pod?.ReadySince is null;

    /// <summary>Whether the member's volume exists and can be mounted.</summary>
    public bool HasVolume => volume is { IsOurs: true, IsTerminating: false, IsLost: false };

    /// <summary>Whether the volume holds this cluster's data. The first member has data before the operator can note
    /// the cluster ID on its claim, so its volume counts without that note while the cluster forms.</summary>
    public bool HasData => HasVolume && volume!.Origin != VolumeOrigin.Copy &&
        (volume.MarkedFor == context.Observed.Record.ClusterId || (volume.MarkedFor == 0 && IsFormingSeed));

    /// <summary>Whether the member has ever had data of this cluster. Such a member must not start on an empty volume,
    /// because it would forget the votes and log entries that it has acknowledged.</summary>
    public bool HadData
    {
        get
        {
            bool hasBeenVoter = record.Phase is MemberPhase.Ready or MemberPhase.Leaving || HasFailed || IsMoving;
            bool hasStarted = entry is { HasStarted: true };
            bool hasFormedCluster = record.IsSeed && context.Observed.Record.ClusterId != 0;
            return hasBeenVoter || hasStarted || hasFormedCluster;
        }
    }

    /// <summary>Whether the node of the member's pod has been down for so long that the member may be
    /// replaced.</summary>
    public bool HasNodeTimedOut => context.Now - pod?.NodeDownSince >= context.Desired.Times.NodeTimeout;

    /// <summary>How long the member's present pod has failed to serve or to find a node. The time is zero if the member
    /// has no pod, or if the pod is not failing.</summary>
    public TimeSpan FailingFor => pod switch
    {
        { Problem: PodProblem.Unschedulable } => context.Now - pod.CreatedAt,
        not null when record.FailingSince is { } since => context.Now - (since > pod.CreatedAt ? since : pod.CreatedAt),
        _ => TimeSpan.Zero,
    };

    /// <summary>The API server's refusal of the new pod that the member needs because it has none or is unhealthy; null
    /// if the member needs no new pod, or if none was refused.</summary>
    public RefusedAction? PodRefusal => context.Observed.Refusals.LastOrDefault(refusal => refusal.Action switch
    {
        ClusterAction.CreatePod create => create.Member == Name && pod is null,
        ClusterAction.RestartPod restart => restart.Uid == pod?.Uid && restart.Member == Name && !IsHealthy,
        _ => false,
    });

    private bool IsFormingSeed => record is { IsSeed: true, Phase: MemberPhase.Joining };

    /// <summary>The pod's problem as reported by Kubernetes, formatted as a message suffix.</summary>
    public string ProblemSuffix => pod is { ProblemText.Length: > 0 } ? $" ({pod.ProblemText})" : "";

    /// <summary>How long the member has been unhealthy, counted from the start of its current pod at the earliest, so
    /// that each new pod gets its own time to recover.</summary>
    public TimeSpan SilentFor(DateTimeOffset now)
    {
        DateTimeOffset since = record.SilentSince ?? now;
        DateTimeOffset podStart = pod?.StartedAt ?? pod?.CreatedAt ?? since;
        return now - (podStart > since ? podStart : since);
    }

    /// <summary>Whether a member that is not healthy has probably only missed a health check. That is so if it is a
    /// voter with a ready pod and no CORRUPT alarm, and has not yet been unhealthy for long enough to be
    /// restarted.</summary>
    private bool HasJustMissedCheck()
    {
        bool hasReadyPod = pod is { IsTerminating: false, ReadySince: not null };
        if (!IsVoter || !hasReadyPod)
            return false;
        if (context.HasAlarm(entry!.Id, AlarmKind.Corrupt))
            return false;
        return SilentFor(context.Now) < context.Desired.Times.SilentBeforeRestart;
    }
}
