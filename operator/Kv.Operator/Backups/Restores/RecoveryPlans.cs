using Kv.Operator.Api;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;
using Kv.Operator.Resources.Jobs;

namespace Kv.Operator.Backups.Restores;

/// <summary>Plans the recovery of a lost quorum from the source that loses the least: the surviving member or the
/// archive with the most recent log. The plan lists every source, so that the person who confirms it sees what could
/// not be compared. If the KvRestore names a survivor, that member is used, and nothing is read first.</summary>
internal sealed class RecoveryPlans
{
    /// <summary>Limits a finding that quotes an error, so that the whole plan fits in the KvRestore's message.
    /// </summary>
    private const int FindingLengthMax = 500;

    private const string WaitInstead = "If the other members can come back, wait for them instead.";

    /// <summary>How long a pod that inspects a volume may take to start. A lost disk never mounts.</summary>
    private static readonly TimeSpan InspectionStartMax = TimeSpan.FromMinutes(2);

    /// <summary>How long after the start of a KvRestore its plan waits for inspections.</summary>
    private static readonly TimeSpan InspectionMax = TimeSpan.FromMinutes(20);

    private readonly RestoreContext _context;
    private readonly MemberContext[] _survivors;
    private readonly RecoveryCandidate[] _members;

    public RecoveryPlans(RestoreContext context)
    {
        (_context, _survivors) = (context, RestoreChecks.Survivors(context.View));
        _members = [.. _survivors.Select(member => RecoveryCandidate.OfMember(context.View, member))];
    }

    /// <summary>Whether the archive or a volume must be read before the source can be chosen.</summary>
    public bool NeedsReading => _context.From.Survivor!.Member is null &&
        (HasArchive || (_survivors.Length > 1 && _survivors.Any(IsAwaited)));

    private bool HasArchive => _context.Layout.ArchiveDestination is not null;

    /// <summary>Returns the KvRestore's next state: waiting for a source to be read, a plan, or a refusal.</summary>
    /// <param name="job">The Job that restores the archive's latest moment; null if there is none.</param>
    public RestoreStep Next(JobState? job)
    {
        if (NeedsReading && DescribeWait(job) is { } wait)
            return new RestoreStep(RestorePhase.Preparing, wait);

        ArchivePoint? point = job is JobState.Done done ? JobResult.Parse<ArchivePoint>(done.Output) : null;
        RecoveryCandidate? archive = point is null ? Unread(job) : RecoveryCandidate.OfArchive(_context.View, point);
        if (_context.From.Survivor!.Member is { } named)
        {
            return RestoreChecks.ProblemOfSurvivor(_context.View, named) is { } problem
                ? RestoreStep.Refuse(problem)
                : OfSurvivor(_members.First(each => each.Name == named), archive);
        }

        RecoveryCandidate[] usable = [.. _members.Where(each => !each.IsUnusable)];
        RecoveryCandidate? best = usable.Where(each => each.End is not null).DefaultIfEmpty()
            .Aggregate((first, other) => other!.End!.IsAfter(first!.End!) ? other : first);
        if (point is not null && (usable.Length == 0 || IsAhead(archive!, best)))
            return OfArchive(point, archive!);
        if (best is not null || usable.Length == 1)
            return OfSurvivor(best ?? usable[0], archive);

        string cause = usable.Length == 0
            ? RestoreChecks.WhyNoSurvivor(_context.View)
            : $"No member answers. Name {string.Join(" or ", usable.Select(each => each.Name))} as the survivor.";
        return RestoreStep.Refuse(string.Join(' ', [cause, .. FindingsWith(archive)]));
    }

    // A member with a higher revision has later writes, whatever the positions say. They can mislead if an earlier
    // recovery has cut the log back, and the archive still ends with the part that was discarded.
    private static bool IsAhead(RecoveryCandidate archive, RecoveryCandidate? member) => archive.End is { } end &&
        (member?.End is not { } other || (end.IsAfter(other) && end.Revision >= other.Revision));

    private static string? WarnOfRevision(MemberContext member) => member switch
    {
        { Answer.LastEntry: not null } or { Pod.Inspection.Contents.RaisesRevision: true } => null,
        { Answer: null, Pod: null or { Inspection: null or { Contents: null } } } => RestorePlans.MayKeepRevision,
        _ => RestorePlans.KeepsRevision,
    };

    private RecoveryCandidate? Unread(JobState? job)
    {
        string why = job switch
        {
            null => "was not read",
            JobState.Failed failed => $"could not be read: {failed.Cause}",
            _ => "could not be compared, because the result of its Job was lost",
        };
        return HasArchive ? RecoveryCandidate.OfUnreadArchive(_context.Layout.Cluster.Status.Archive, why) : null;
    }

    private string? DescribeWait(JobState? job)
    {
        string? awaited = job is JobState.Running running ? $"a Job to read the archive{running.Suffix}" : null;
        if (_survivors.FirstOrDefault(IsAwaited) is { } member)
            awaited ??= $"a pod to read the volume of {member.Name}";
        string wayOut = _survivors.Length == 0
            ? ""
            : " To skip the comparison, withdraw this KvRestore, and name the survivor in a new one.";
        return awaited is null ? null : $"Looking for the newest data. Waiting for {awaited}.{wayOut}";
    }

    /// <summary>Whether the inspection of a survivor's volume has no result yet, and may still get one.</summary>
    private bool IsAwaited(MemberContext member)
    {
        DateTimeOffset now = _context.View.Now;
        bool isLate = now.UtcDateTime - _context.Restore.Status.StartedAt > InspectionMax;
        if (isLate || !SurvivorInspectionRules.IsInspectable(_context.View, member))
            return false;
        return member.Pod switch
        {
            { Inspection: { Contents: not null } or { Failure: not null } } => false,
            { Inspection: not null, NodeDownSince: not null } => false,
            { Inspection: not null, AwaitsStart: true } pod => now - pod.CreatedAt < InspectionStartMax,
            _ => true,
        };
    }

    private RestoreStep OfSurvivor(RecoveryCandidate chosen, RecoveryCandidate? archive)
    {
        string name = chosen.Name;
        MemberContext member = _survivors.First(each => each.Name == name);
        string revision = member.Answer is null ? "" : $", at revision {member.Answer.Revision}";
        string? ahead = RestoreChecks.MoreRecentThan(_context.View, name);
        var summary = new PlanSummary(
            $"The cluster will be rebuilt from {name}{revision}.",
            $"Writes that never reached {name} will be lost, even acknowledged ones.",
            "The volumes of the other members are kept.")
        {
            Compared = FindingsWith(archive),
            Warnings =
            [
                ahead is null ? null : $"{ahead} has a more recent log.", WarnOfArchive(chosen, archive),
                WarnOfUncompared(), WaitInstead, WarnOfRevision(member),
            ],
        };

        // The database on an inspected volume may lack the log's last writes, so the plan names no revision for it.
        KvRestoreBasis basis = RestoreAdmission.BasisOf(_context, name, chosen.End?.Revision);
        return RestoreRevision.RefuseTooLow(_context, chosen.End?.Revision) ??
            RestorePlans.Offer(_context, summary, member.Answer?.Revision, basis);
    }

    private RestoreStep OfArchive(ArchivePoint point, RecoveryCandidate archive)
    {
        var summary = new PlanSummary(
            $"The cluster will be restored from the archive, at revision {point.Revision}, as of {point.Time:u}.",
            "Writes that never reached the archive will be lost, even acknowledged ones.",
            RestorePlans.OldVolumesStay)
        {
            Compared = FindingsWith(archive),
            Warnings = [WarnOfUncompared(), WaitInstead, point.Warning],
        };
        return RestorePlans.Offer(_context, summary, point);
    }

    private string[] FindingsWith(RecoveryCandidate? archive)
    {
        IEnumerable<string> damaged = _context.View.Members
            .Where(member => member is { HasData: true, Pod.HasDamagedFiles: true })
            .Select(member => $"{member.Name} has damaged files, so its log was not compared.");
        IEnumerable<string> findings = _members.Append(archive).OfType<RecoveryCandidate>()
            .Select(each => each.Finding)
            .Select(text => text.Length > FindingLengthMax ? $"{text[..FindingLengthMax]}..." : text);
        return [.. findings, .. damaged];
    }

    private string? WarnOfUncompared() =>
        _members.Where(each => each is { End: null, IsUnusable: false }).Select(each => each.Name).ToArray()
            is [_, ..] names
            ? $"The log of {string.Join(" and ", names)} could not be compared."
            : null;

    private string? WarnOfArchive(RecoveryCandidate chosen, RecoveryCandidate? archive)
    {
        if (archive is { End: { Term: 0 } end } && end.Revision >= chosen.End?.Revision)
        {
            return "The members' image does not report the term of the archive's last entry, so only the entries' " +
                $"numbers were compared. If {chosen.Name} was cut off as the leader, the archive may have more.";
        }

        if (archive is not { End: null, IsUnusable: false })
            return null;
        return _context.Layout.Cluster.Status.Archive?.UntilRevision > chosen.End?.Revision
            ? $"The archive was not compared, but has reported a higher revision than {chosen.Name}. To keep those " +
              "writes, make sure that the archive can be read, and recover without naming a survivor."
            : $"The archive was not compared, and may have later writes than {chosen.Name}.";
    }
}
