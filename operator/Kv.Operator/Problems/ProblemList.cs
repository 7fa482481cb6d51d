using Kv.Operator.Api;

namespace Kv.Operator.Problems;

/// <summary>Derives the one list of a cluster's problems, from which every view of its health is made.</summary>
/// <remarks>The list has two sources. The cluster's controller lists what it has observed, and those entries stay until
/// its next pass. All other entries follow from the rest of the status, which several controllers write. Deriving the
/// list from its own result changes nothing, so each of those controllers can do it in each write.</remarks>
internal static class ProblemList
{
    private static readonly TimeSpan RepairListedFor = TimeSpan.FromDays(1);

    /// <summary>The reasons of the problems that lose data or stop all writes. Among problems of the same urgency,
    /// these come first, in this order.</summary>
    private static readonly string[] Worst =
    [
        Reasons.DataLost, Reasons.Corrupt, Reasons.QuorumLost, Reasons.Replaced, Reasons.StoreFull, Reasons.Sealed,
    ];

    /// <summary>Returns the problems, the worst first.</summary>
    public static ListedProblem[] Of(HealthFacts facts) =>
        [.. WithNotes(facts).Where(each => each.Urgency != Urgencies.None).Take(KvProblem.CountMax)];

    /// <summary>Returns what is worth showing although no person has to act, such as a single member.</summary>
    public static IEnumerable<ListedProblem> NotesOn(HealthFacts facts) =>
        WithNotes(facts).Where(each => each.Urgency == Urgencies.None);

    /// <summary>Returns a number that is lower for a more urgent problem.</summary>
    public static int RankOf(string urgency) => urgency switch
    {
        Urgencies.Now => 0,
        Urgencies.Today => 1,
        Urgencies.None => 3,
        _ => 2,
    };

    public static ListedProblem OfMissingKey(string recipient) => DerivedKinds.BackupKeyMissing.With(
        $"Older backups need the private key of {recipient}, which the identity Secret lacks.");

    private static IEnumerable<ListedProblem> WithNotes(HealthFacts facts)
    {
        ListedProblem[] observed = [.. facts.Listed.Where(each => DerivedKinds.Find(each.Reason) is null)];
        IEnumerable<ListedProblem> implied =
            FindImplied(facts).ExceptBy(observed.Select(each => each.Reason), each => each.Reason);
        ListedProblem[] all =
        [
            .. observed.Concat(implied).Select(ProblemRating.Of),
            .. OfMembers(facts),
            .. OfCertificates(facts),
            .. OfAuthentication(facts),
            .. new ConditionProblems(facts).Find(),
            .. facts.MissingKeys.Select(OfMissingKey),
        ];
        return all.DistinctBy(each => (each.Reason, each.Message))
            .Select(each => ProblemRating.Adapt(each, facts))
            .OrderBy(each => RankOf(each.Urgency))
            .ThenBy(each => Worst.Contains(each.Reason) ? Array.IndexOf(Worst, each.Reason) : Worst.Length);
    }

    /// <summary>Finds the problems that the cluster's controller lists only while they block its plan.</summary>
    private static IEnumerable<ListedProblem> FindImplied(HealthFacts facts)
    {
        foreach (ConditionFact condition in facts.Conditions)
        {
            bool isProblem = condition is
            { Type: ConditionTypes.Available, Status: "False", Reason: Reasons.QuorumLost or Reasons.DataLost } or
            { Type: ConditionTypes.Degraded, Status: "True" } or
            { Type: ConditionTypes.SpecValid, Status: "False" } or
            { Type: ConditionTypes.StorageReady, Reason: Reasons.CannotGrow or Reasons.CannotShrink };
            if (!isProblem)
                continue;

            // While the cluster is paused, the message of the condition Available says only that.
            bool namesPause = condition.Reason == Reasons.QuorumLost && facts.Says(ConditionTypes.Paused);
            yield return new(condition.Reason, namesPause ? "Too few voters are serving." : condition.Message);
        }

        if (facts is { IsReplaced: true, IsAsleep: true })
        {
            yield return new ListedProblem(
                Reasons.Replaced, "If you wake this cluster, it could be a second writer beside the site that serves.");
        }
    }

    private static IEnumerable<ListedProblem> OfMembers(HealthFacts facts)
    {
        foreach ((string name, string file, DateTimeOffset? repairedAt) in facts.Members)
        {
            if (file.Length > 0)
            {
                yield return DerivedKinds.FileDamaged.With(
                    $"The {file} of {name} is damaged or gone, so it may not start again.");
            }

            if (facts.ObservedAt - repairedAt < RepairListedFor)
            {
                yield return DerivedKinds.MemberRepaired.With(
                    $"{name} repaired its damaged database or log at {repairedAt:u}.");
            }
        }
    }

    private static IEnumerable<ListedProblem> OfCertificates(HealthFacts facts)
    {
        DateTimeOffset? end = facts.CertificatesExpireAt;
        if (end <= facts.ObservedAt)
            yield return DerivedKinds.CertificateExpired.With($"A certificate of the cluster expired at {end:u}.");
    }

    private static IEnumerable<ListedProblem> OfAuthentication(HealthFacts facts)
    {
        // Users cannot be managed without a quorum or without access, and those problems are already listed. Besides,
        // AccessDenied means that authentication is on, whatever the status says.
        bool isExplained = !facts.Says(ConditionTypes.Available) || facts.Lists(Reasons.AccessDenied);
        if (facts.AuthObstacle.Length == 0 || isExplained || AuthWaits.IsRoutine(facts))
            yield break;
        yield return facts.AwaitsAuthentication
            ? DerivedKinds.AuthenticationOff.With(
                $"The spec asks for authentication, but it is still off. {facts.AuthObstacle}")
            : DerivedKinds.UsersNotApplied.With(facts.AuthObstacle);
    }
}
