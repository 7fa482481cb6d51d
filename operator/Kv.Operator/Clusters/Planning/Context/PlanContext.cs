using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Planning.Context;

/// <summary>The input of the planning rules: the desired and observed state, plus values derived from them.</summary>
public sealed class PlanContext
{
    /// <summary>A member counts as caught up if its applied index is at most this many entries behind the highest Raft
    /// index that any member reports.</summary>
    public const ulong LagMax = 1000;

    /// <summary>Combines the desired and the observed state of one pass, and derives what most rules need: the leader,
    /// everything that is known about each member, and the numbers of voters and of healthy voters.</summary>
    public PlanContext(DesiredCluster desired, ObservedCluster observed)
    {
        Desired = desired;
        Observed = observed;
        LeaderId = FindLeader(observed);
        Members = [.. observed.Record.Members.Select(ContextOf)];
        MemberEntry[] voters = [.. (observed.Members ?? []).Where(entry => !entry.IsLearner)];
        Quorum = new Quorum(voters.Length, voters.Count(IsHealthy));
    }

    public DesiredCluster Desired { get; }

    public ObservedCluster Observed { get; }

    public DateTimeOffset Now => Observed.Now;

    public IReadOnlyList<MemberContext> Members { get; }

    /// <summary>The numbers of voters and of healthy voters. They include voters that the operator does not manage,
    /// such as the original members of an adopted etcd cluster.</summary>
    public Quorum Quorum { get; }

    /// <summary>The leader's member ID, as reported by the member with the highest term among those that know a leader.
    /// The ID is 0 if no member knows a leader.</summary>
    public ulong LeaderId { get; }

    public Rollout Rollout => new(this);

    public bool HasFormed => Observed.Record.ClusterId != 0;

    public IEnumerable<MemberContext> Voters => Members.Where(member => member.IsVoter);

    /// <summary>The members in the phase Ready, which have joined and are meant to stay. Their pods need not be ready,
    /// and the members need not be healthy.</summary>
    public IEnumerable<MemberContext> Ready => Members.Where(member => member.Record.Phase == MemberPhase.Ready);

    /// <summary>The number of members that are meant to stay, which are those in the phases Ready and
    /// Joining.</summary>
    public int StayingCount =>
        Members.Count(member => member.Record.Phase is MemberPhase.Ready or MemberPhase.Joining);

    /// <summary>The member that is being added, if any.</summary>
    public MemberContext? Joiner => Members.FirstOrDefault(member => member.Record.Phase == MemberPhase.Joining);

    /// <summary>Whether at least spec.replicas members are in the phase Ready, which means that they have joined and
    /// are meant to stay.</summary>
    public bool IsComplete => Ready.Count() >= Desired.Replicas;

    /// <summary>Whether a member has failed, and its replacement does not vote yet.</summary>
    public bool IsReplacing =>
        !IsComplete && (Observed.Record.ReplacingSince is not null || Members.Any(member => member.HasFailed));

    /// <summary>The status that the leader has reported, or null if no healthy managed member is the leader. Callers
    /// use the leader's status because a follower's status may be out of date.</summary>
    public ObservedMemberStatus? LeaderAnswer =>
        Members.FirstOrDefault(member => member is { IsLeader: true, IsHealthy: true })?.Answer;

    public MemberEntry? Learner => Observed.Members?.FirstOrDefault(entry => entry.IsLearner);

    /// <summary>Whether an etcd cluster is being adopted and may still have original members.</summary>
    public bool IsAdopting => Desired.Adopts && Observed.Record.AdoptedAt is null;

    /// <summary>Members that the operator does not manage; empty if the member list is unavailable.</summary>
    public IEnumerable<MemberEntry> Others => (Observed.Members ?? []).Where(entry => !entry.IsOurs);

    /// <summary>Whether the quorum has been missing for too long to be a brief interruption. If the quorum went missing
    /// during a recovery, which stops all members, the members get as long to start again as after a hibernation.
    /// </summary>
    public bool HasLostQuorum
    {
        get
        {
            if (Quorum.Holds || Observed.Record.QuorumLostSince is not { } lostSince)
                return false;
            return Now - lostSince >= Desired.Times.QuorumLostAfter && !IsStartingAfterRecovery(lostSince);
        }
    }

    /// <summary>A member that still runs although its volume is deleted or lost, or null if there is none. Such a
    /// member must not be stopped, because its data would disappear with its pod.</summary>
    public MemberContext? OnDeletedVolume => Members.FirstOrDefault(member =>
        member is { HadData: true, HasData: false, Pod.IsTerminating: false, IsDown: false });

    /// <summary>The number that the next recovery gets, so that no restore can begin twice. The numbers on the volumes
    /// that earlier recoveries have fenced count too, because those numbers survive a loss of the status.</summary>
    public int NextRecoveryNumber => 1 + Math.Max(
        Observed.Record.Recovery?.Number ?? Observed.Record.LastRecovery?.Number ?? 0,
        Observed.Volumes.Where(volume => volume.IsOurs).Max(volume => volume.FencedBy) ?? 0);

    /// <summary>Whether a rolling update must wait for the next rollout window. An update does not wait if it has
    /// already begun, or if writes fail because a database or a member's memory is full.</summary>
    public bool IsRolloutDeferred => Desired.NextWindow is not null && Observed.Record.MembersBeforeRoll.Length == 0 &&
        !HasAlarm(AlarmKind.NoSpace) && !Observed.Answers.Any(answer => answer.IsMemoryFull);

    public TimeSpan Recheck => Desired.Times.Recheck;

    /// <summary>Whether all responding voters that know a leader report the same member list. If the lists differ, a
    /// change of the membership is still being applied.</summary>
    public bool DoViewsAgree =>
        Observed.Answers.Where(answer => !answer.IsLearner && answer.LeaderId != 0 && !IsStuckAndReplaced(answer))
            .Select(answer => answer.MembersSeen).Distinct(StringComparer.Ordinal).Count() <= 1;

    private IReadOnlyList<RefusedAction> PassedOver { get; init; } = [];

    public ObservedMemberStatus? AnswerOf(MemberEntry entry) =>
        Observed.Answers.FirstOrDefault(answer => answer.Member == entry.Member);

    public bool HasAlarm(ulong memberId, AlarmKind kind) =>
        Observed.Alarms.Any(alarm => alarm.MemberId == memberId && alarm.Kind == kind);

    public bool HasAlarm(AlarmKind kind) => Observed.Alarms.Any(alarm => alarm.Kind == kind);

    /// <summary>Whether an entry of etcd's member list is a healthy voter. The member must answer with the expected
    /// member ID and cluster ID, serve linearizable reads, be caught up with the others, and have no CORRUPT
    /// alarm.</summary>
    public bool IsHealthy(MemberEntry entry)
    {
        if (entry.IsLearner || AnswerOf(entry) is not { IsLearner: false, ServesReads: true } answer)
            return false;
        bool hasExpectedIdentity = answer.Id == entry.Id && IsFromThisCluster(answer);
        return hasExpectedIdentity && LagOf(answer) <= LagMax && !HasAlarm(entry.Id, AlarmKind.Corrupt);
    }

    /// <summary>Whether the quorum checks allow stopping the given member. Other voters whose pods are terminating do
    /// not count as healthy here, because they are about to stop even if they still answer.</summary>
    public bool AllowsStopOf(MemberContext member)
    {
        int ending = Voters.Count(other => other != member && other is { IsHealthy: true, Pod.IsTerminating: true });
        return (Quorum with { Healthy = Quorum.Healthy - ending }).AllowsStopOf(member.IsHealthy);
    }

    /// <summary>Whether a member may be removed without a replacement, as in a scale-down. A quorum of the remaining
    /// voters must be healthy and have intact volumes. A voter whose volume is being deleted does not count, because it
    /// cannot survive a restart.</summary>
    public bool CanSpare(MemberContext member)
    {
        int ourSoundVoters = Members.Count(other =>
            other != member && other is { IsVoter: true, IsHealthy: true, HasData: true });
        int otherHealthyVoters = (Observed.Members ?? []).Count(entry => !entry.IsOurs && IsHealthy(entry));
        var remaining = new Quorum(Quorum.Voters - 1, ourSoundVoters + otherHealthyVoters);
        return Quorum.AllowsRemovalOf(member.IsHealthy) && remaining.Holds;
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

    /// <summary>The member IDs as one sorted string, so that two member lists can be compared.</summary>
    public string MembersNow() =>
        string.Join(' ', (Observed.Members ?? []).OrderBy(entry => entry.Id)
            .Select(entry => $"{entry.Id:x}{(entry.IsLearner ? "(learner)" : "")}"));

    /// <summary>Returns the number for a new member's name. It is the next number that the status has not given out,
    /// and that no existing pod, data claim or log claim has in its name.</summary>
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

    /// <summary>Returns the API server's recent refusal of this action; null if there is none.</summary>
    public RefusedAction? RefusalOf(ClusterAction action) =>
        Observed.Refusals.FirstOrDefault(refusal => refusal.IsRepeatedBy(action));

    /// <summary>Returns a context in which the rules prefer any other action to the refused one.</summary>
    public PlanContext PassingOver(RefusedAction refusal) =>
        new(Desired, Observed) { PassedOver = [.. PassedOver, refusal] };

    public bool IsPassedOver(ClusterAction action) => PassedOver.Any(refusal => refusal.IsRepeatedBy(action));

    /// <summary>Returns the first of several independent actions that is not passed over; null if there is none. A rule
    /// that serves several members chooses with this method, so that a refusal for one member does not hold up the
    /// others.</summary>
    public ClusterAction? FirstOf(IEnumerable<ClusterAction?> actions) =>
        actions.FirstOrDefault(action => action is not null && !IsPassedOver(action));

    public ClusterAction.Wait Wait(string why) => new(why, Recheck);

    /// <summary>Whether the reported status comes from a failed member that serves no reads and is being replaced. A
    /// member that cannot catch up knows the leader, but reports no member list. Its removal must not wait until it
    /// agrees with the other members about that list.</summary>
    private bool IsStuckAndReplaced(ObservedMemberStatus answer) => !answer.ServesReads &&
        Members.Any(member => member.Name == answer.Member && member is { HasFailed: true, Pod.ReadySince: null });

    /// <summary>Whether the quorum went missing during the last recovery, which stopped all members, and whether the
    /// members still have time to start.</summary>
    private bool IsStartingAfterRecovery(DateTimeOffset quorumLostSince)
    {
        if (Observed.Record.LastRecovery is not { } recovery)
            return false;
        bool wasLostDuringRecovery = quorumLostSince >= recovery.StartedAt && quorumLostSince <= recovery.EndedAt;
        return wasLostDuringRecovery && Now - recovery.EndedAt < Desired.Times.WakeDeadline;
    }

    private bool IsFromThisCluster(ObservedMemberStatus answer) =>
        !HasFormed || answer.ClusterId == Observed.Record.ClusterId;

    /// <summary>Gathers the observed pod, volume, entry in etcd's member list and reported status that belong to one of
    /// the members in the KvCluster's status.</summary>
    private MemberContext ContextOf(MemberRecord record) => new(
        this,
        record,
        Observed.Pods.FirstOrDefault(pod => pod.Member == record.Name),
        Observed.Volumes.FirstOrDefault(volume => volume.Member == record.Name),
        Observed.Members?.FirstOrDefault(entry => entry.Member == record.Name),
        Observed.Answers.FirstOrDefault(answer => answer.Member == record.Name));

    /// <summary>Returns the leader's member ID according to the member with the highest Raft term among those that know
    /// a leader, or 0 if none does.</summary>
    private static ulong FindLeader(ObservedCluster observed) =>
        observed.Answers.Where(answer => answer.LeaderId != 0)
            .OrderByDescending(answer => answer.Term)
            .Select(answer => answer.LeaderId)
            .FirstOrDefault();
}
