namespace Kv.Operator.Planning;

/// <summary>The input of the planning rules: the desired and observed state, plus values derived from them.</summary>
public sealed class Scene
{
    /// <summary>A member counts as caught up if it is at most this many entries behind the leader.</summary>
    public const ulong LagMax = 1000;

    public Scene(WantedCluster wanted, FoundCluster found)
    {
        Wanted = wanted;
        Found = found;
        LeaderId = FindLeader(found);
        Members = [.. found.Record.Members.Select(Join)];
        MemberEntry[] voters = [.. (found.Members ?? []).Where(entry => !entry.IsLearner)];
        Quorum = new Quorum(voters.Length, voters.Count(IsHealthy));
    }

    public WantedCluster Wanted { get; }

    public FoundCluster Found { get; }

    public DateTimeOffset Now => Found.Now;

    public IReadOnlyList<MemberScene> Members { get; }

    /// <summary>Counts all voters, including those that the operator does not manage.</summary>
    public Quorum Quorum { get; }

    /// <summary>The leader according to the member with the highest term; 0 for none.</summary>
    public ulong LeaderId { get; }

    public bool HasFormed => Found.Record.ClusterId != 0;

    public IEnumerable<MemberScene> Voters => Members.Where(member => member.IsVoter);

    public IEnumerable<MemberScene> Ready => Members.Where(member => member.Record.Phase == MemberPhase.Ready);

    /// <summary>The number of ready and joining members.</summary>
    public int StayingCount =>
        Members.Count(member => member.Record.Phase is MemberPhase.Ready or MemberPhase.Joining);

    public MemberEntry? Learner => Found.Members?.FirstOrDefault(entry => entry.IsLearner);

    /// <summary>Whether an etcd cluster is being adopted and may still have original members.</summary>
    public bool IsAdopting => Wanted.Adopts && Found.Record.AdoptedAt is null;

    /// <summary>Members that the operator does not manage; empty if the member list is unavailable.</summary>
    public IEnumerable<MemberEntry> Others => (Found.Members ?? []).Where(entry => !entry.IsOurs);

    public TimeSpan Recheck => Wanted.Times.Recheck;

    /// <summary>Whether all responding voters report the same membership. If not, a change is still being applied.
    /// </summary>
    public bool DoViewsAgree =>
        Found.Answers.Where(answer => !answer.IsLearner && answer.LeaderId != 0)
            .Select(answer => answer.MembersSeen).Distinct(StringComparer.Ordinal).Count() <= 1;

    public MemberAnswer? AnswerOf(MemberEntry entry) =>
        Found.Answers.FirstOrDefault(answer => answer.Member == entry.Member);

    public bool HasAlarm(ulong memberId, AlarmKind kind) =>
        Found.Alarms.Any(alarm => alarm.MemberId == memberId && alarm.Kind == kind);

    public bool HasAlarm(AlarmKind kind) => Found.Alarms.Any(alarm => alarm.Kind == kind);

    public bool IsHealthy(MemberEntry entry) =>
        !entry.IsLearner && AnswerOf(entry) is { IsLearner: false, ServesReads: true } answer &&
        answer.Id == entry.Id && IsOurs(answer) && LagOf(answer) <= LagMax &&
        !HasAlarm(entry.Id, AlarmKind.Corrupt);

    /// <summary>Whether a surplus member may be removed. A quorum of the remaining voters must be healthy and have
    /// intact volumes. A voter whose volume is being deleted does not count, because it cannot survive a restart.
    /// </summary>
    public bool CanSpare(MemberScene member)
    {
        int lasting = Members.Count(other =>
            other != member && other is { IsVoter: true, IsHealthy: true, HasData: true });
        int foreign = (Found.Members ?? []).Count(entry => !entry.IsOurs && IsHealthy(entry));
        return Quorum.AllowsRemovalOf(member.IsHealthy) && new Quorum(Quorum.Voters - 1, lasting + foreign).Holds;
    }

    /// <summary>How far the member's applied index is behind the highest Raft index of any member.</summary>
    public ulong LagOf(MemberAnswer answer)
    {
        ulong furthest = Found.Answers.Max(other => other.RaftIndex);
        return furthest > answer.AppliedIndex ? furthest - answer.AppliedIndex : 0;
    }

    /// <summary>The --initial-cluster value for a joining member.</summary>
    public string InitialCluster() =>
        string.Join(',', (Found.Members ?? []).OrderBy(entry => entry.PeerUrl, StringComparer.Ordinal)
            .SelectMany(entry => entry.OtherPeerUrls.Prepend(entry.PeerUrl)
                .Select(url => $"{entry.Member.TrimStart('~')}={url}")));

    /// <summary>The member IDs, in a canonical form for comparison.</summary>
    public string MembersNow() =>
        string.Join(' ', (Found.Members ?? []).OrderBy(entry => entry.Id)
            .Select(entry => $"{entry.Id:x}{(entry.IsLearner ? "(learner)" : "")}"));

    /// <summary>The next member number that no claim or pod uses.</summary>
    public int NextFreeSerial()
    {
        HashSet<string> taken =
            [.. Found.Volumes.Select(volume => volume.Member), .. Found.Pods.Select(pod => pod.Member)];
        int serial = Found.Record.NextSerial;
        while (taken.Contains(Wanted.MemberName(serial)))
            serial++;
        return serial;
    }

    public ClusterAction.Wait Wait(string why) => new(why, Recheck);

    private bool IsOurs(MemberAnswer answer) => !HasFormed || answer.ClusterId == Found.Record.ClusterId;

    private MemberScene Join(MemberRecord record) => new(
        this,
        record,
        Found.Pods.FirstOrDefault(pod => pod.Member == record.Name),
        Found.Volumes.FirstOrDefault(volume => volume.Member == record.Name),
        Found.Members?.FirstOrDefault(entry => entry.Member == record.Name),
        Found.Answers.FirstOrDefault(answer => answer.Member == record.Name));

    private static ulong FindLeader(FoundCluster found) =>
        found.Answers.Where(answer => answer.LeaderId != 0)
            .OrderByDescending(answer => answer.Term)
            .Select(answer => answer.LeaderId)
            .FirstOrDefault();
}
