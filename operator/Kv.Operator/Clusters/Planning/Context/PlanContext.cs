using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>The input of the planning rules: the desired and observed state, plus values derived from them.</summary>
public sealed class PlanContext
{
    /// <summary>A member counts as caught up if it is at most this many entries behind the leader.</summary>
    public const ulong LagMax = 1000;

    public PlanContext(DesiredCluster desired, ObservedCluster observed)
    {
        Desired = desired;
        Observed = observed;
        LeaderId = FindLeader(observed);
        Members = [.. observed.Record.Members.Select(Join)];
        MemberEntry[] voters = [.. (observed.Members ?? []).Where(entry => !entry.IsLearner)];
        Quorum = new Quorum(voters.Length, voters.Count(IsHealthy));
    }

    public DesiredCluster Desired { get; }

    public ObservedCluster Observed { get; }

    public DateTimeOffset Now => Observed.Now;

    public IReadOnlyList<MemberContext> Members { get; }

    /// <summary>Counts all voters, including those that the operator does not manage.</summary>
    public Quorum Quorum { get; }

    /// <summary>The leader according to the member with the highest term; 0 for none.</summary>
    public ulong LeaderId { get; }

    public Rollout Rollout => new(this);

    public bool HasFormed => Observed.Record.ClusterId != 0;

    public IEnumerable<MemberContext> Voters => Members.Where(member => member.IsVoter);

    public IEnumerable<MemberContext> Ready => Members.Where(member => member.Record.Phase == MemberPhase.Ready);

    /// <summary>The number of ready and joining members.</summary>
    public int StayingCount =>
        Members.Count(member => member.Record.Phase is MemberPhase.Ready or MemberPhase.Joining);

    /// <summary>The member that is being added, if any.</summary>
    public MemberContext? Joiner => Members.FirstOrDefault(member => member.Record.Phase == MemberPhase.Joining);

    /// <summary>Whether the members that have joined and are meant to stay reach spec.replicas.</summary>
    public bool IsComplete => Ready.Count() >= Desired.Replicas;

    /// <summary>Whether a member has failed, and its replacement does not vote yet.</summary>
    public bool IsReplacing =>
        !IsComplete && (Observed.Record.ReplacingSince is not null || Members.Any(member => member.HasFailed));

    /// <summary>The leader's status; null unless it is healthy. Another member may be behind.</summary>
    public ObservedMemberStatus? LeaderAnswer =>
        Members.FirstOrDefault(member => member is { IsLeader: true, IsHealthy: true })?.Answer;

    public MemberEntry? Learner => Observed.Members?.FirstOrDefault(entry => entry.IsLearner);

    /// <summary>Whether an etcd cluster is being adopted and may still have original members.</summary>
    public bool IsAdopting => Desired.Adopts && Observed.Record.AdoptedAt is null;

    /// <summary>Members that the operator does not manage; empty if the member list is unavailable.</summary>
    public IEnumerable<MemberEntry> Others => (Observed.Members ?? []).Where(entry => !entry.IsOurs);

    /// <summary>Whether the loss of quorum has lasted too long to be a passing one. Members that a restore has stopped
    /// get as long to start again as those that wake.</summary>
    public bool HasLostQuorum =>
        !Quorum.Holds && Observed.Record.QuorumLostSince is { } since && Now - since >= Desired.Times.QuorumLostAfter &&
        !(Observed.Record.LastRecovery is { } last && since >= last.StartedAt && since <= last.EndedAt &&
            Now - last.EndedAt < Desired.Times.WakeDeadline);

    /// <summary>A running member whose volume is deleted, and would go with its pod.</summary>
    public MemberContext? OnDeletedVolume => Members.FirstOrDefault(member =>
        member is { HadData: true, HasData: false, Pod.IsTerminating: false, IsDown: false });

    /// <summary>Fenced volumes keep their number when the status is lost.</summary>
    public int NextRecoveryNumber => 1 + Math.Max(
        Observed.Record.Recovery?.Number ?? Observed.Record.LastRecovery?.Number ?? 0,
        Observed.Volumes.Where(volume => volume.IsOurs).Max(volume => volume.FencedBy) ?? 0);

    /// <summary>Whether a rolling update must wait for a window. It does not if it has begun, or if writes fail.
    /// </summary>
    public bool IsRolloutDeferred => Desired.NextWindow is not null && Observed.Record.MembersBeforeRoll.Length == 0 &&
        !HasAlarm(AlarmKind.NoSpace) && !Observed.Answers.Any(answer => answer.IsMemoryFull);

    public TimeSpan Recheck => Desired.Times.Recheck;

    /// <summary>Whether all responding voters report the same membership. If not, a change is still being applied.
    /// </summary>
    public bool DoViewsAgree =>
        Observed.Answers.Where(answer => !answer.IsLearner && answer.LeaderId != 0 && !IsStuckAndReplaced(answer))
            .Select(answer => answer.MembersSeen).Distinct(StringComparer.Ordinal).Count() <= 1;

    public ObservedMemberStatus? AnswerOf(MemberEntry entry) =>
        Observed.Answers.FirstOrDefault(answer => answer.Member == entry.Member);

    public bool HasAlarm(ulong memberId, AlarmKind kind) =>
        Observed.Alarms.Any(alarm => alarm.MemberId == memberId && alarm.Kind == kind);

    public bool HasAlarm(AlarmKind kind) => Observed.Alarms.Any(alarm => alarm.Kind == kind);

    public bool IsHealthy(MemberEntry entry) =>
        !entry.IsLearner && AnswerOf(entry) is { IsLearner: false, ServesReads: true } answer &&
        answer.Id == entry.Id && IsOurs(answer) && LagOf(answer) <= LagMax &&
        !HasAlarm(entry.Id, AlarmKind.Corrupt);

    /// <summary>Whether the quorum lasts if this member stops. Another whose pod is terminating may still answer, but
    /// does not count.</summary>
    public bool AllowsStopOf(MemberContext member)
    {
        int ending = Voters.Count(other => other != member && other is { IsHealthy: true, Pod.IsTerminating: true });
        return (Quorum with { Healthy = Quorum.Healthy - ending }).AllowsStopOf(member.IsHealthy);
    }

    /// <summary>Whether a surplus member may be removed. A quorum of the remaining voters must be healthy and have
    /// intact volumes. A voter whose volume is being deleted does not count, because it cannot survive a restart.
    /// </summary>
    public bool CanSpare(MemberContext member)
    {
        int lasting = Members.Count(other =>
            other != member && other is { IsVoter: true, IsHealthy: true, HasData: true });
        int foreign = (Observed.Members ?? []).Count(entry => !entry.IsOurs && IsHealthy(entry));
        return Quorum.AllowsRemovalOf(member.IsHealthy) && new Quorum(Quorum.Voters - 1, lasting + foreign).Holds;
    }

    /// <summary>How far the member's applied index is behind the highest Raft index of any member.</summary>
    public ulong LagOf(ObservedMemberStatus answer)
    {
        ulong furthest = Observed.Answers.Max(other => other.RaftIndex);
        return furthest > answer.AppliedIndex ? furthest - answer.AppliedIndex : 0;
    }

    /// <summary>The --initial-cluster value for a joining member.</summary>
    public string InitialCluster() =>
        string.Join(',', (Observed.Members ?? []).OrderBy(entry => entry.PeerUrl, StringComparer.Ordinal)
            .SelectMany(entry => entry.OtherPeerUrls.Prepend(entry.PeerUrl)
                .Select(url => $"{entry.Member.TrimStart('~')}={url}")));

    /// <summary>The member IDs, in a canonical form for comparison.</summary>
    public string MembersNow() =>
        string.Join(' ', (Observed.Members ?? []).OrderBy(entry => entry.Id)
            .Select(entry => $"{entry.Id:x}{(entry.IsLearner ? "(learner)" : "")}"));

    /// <summary>The next member number that no claim or pod uses.</summary>
    public int NextFreeSerial()
    {
        HashSet<string> taken =
        [
            .. Observed.Volumes.Select(volume => volume.Member), .. Observed.Pods.Select(pod => pod.Member),
            .. Observed.LogVolumes,
        ];
        int serial = Observed.Record.NextSerial;
        while (taken.Contains(Desired.MemberName(serial)))
            serial++;
        return serial;
    }

    public ClusterAction.Wait Wait(string why) => new(why, Recheck);

    /// <summary>A member that cannot catch up knows the leader, but reports no member list. Its removal must not wait
    /// for one.</summary>
    private bool IsStuckAndReplaced(ObservedMemberStatus answer) => !answer.ServesReads &&
        Members.Any(member => member.Name == answer.Member && member is { HasFailed: true, Pod.ReadySince: null });

    private bool IsOurs(ObservedMemberStatus answer) => !HasFormed || answer.ClusterId == Observed.Record.ClusterId;

    private MemberContext Join(MemberRecord record) => new(
        this,
        record,
        Observed.Pods.FirstOrDefault(pod => pod.Member == record.Name),
        Observed.Volumes.FirstOrDefault(volume => volume.Member == record.Name),
        Observed.Members?.FirstOrDefault(entry => entry.Member == record.Name),
        Observed.Answers.FirstOrDefault(answer => answer.Member == record.Name));

    private static ulong FindLeader(ObservedCluster observed) =>
        observed.Answers.Where(answer => answer.LeaderId != 0)
            .OrderByDescending(answer => answer.Term)
            .Select(answer => answer.LeaderId)
            .FirstOrDefault();
}
