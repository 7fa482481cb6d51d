using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Planning.Rules;

namespace Kv.Operator.Backups.Restores;

/// <summary>Where a copy of the cluster's log ends.</summary>
/// <param name="Term">The term of the last entry; 0 if the image does not report it.</param>
/// <param name="Revision">The revision that the copy is known to have reached. Its last entries may add more.</param>
internal sealed record LogPosition(ulong Term, ulong Index, long Revision)
{
    /// <summary>Compares two logs as a Raft election does. Revisions cannot decide, because leases and users change
    /// none. The index alone cannot either, because a deposed leader may have many entries that never counted.
    /// </summary>
    public bool IsAfter(LogPosition other) =>
        Term == 0 || other.Term == 0 || Term == other.Term ? Index > other.Index : Term > other.Term;

    public override string ToString() => Term == 0 ? $"log entry {Index}" : $"log entry {Index} of term {Term}";
}

/// <summary>A surviving member or the archive, as a possible source for the recovery of a lost quorum.</summary>
/// <param name="Finding">The sentence that tells the reader of the plan what is known about the source.</param>
internal sealed record RecoveryCandidate(string Name, string Finding)
{
    private const string ArchiveName = "the archive";

    /// <summary>Null if the source could not be compared.</summary>
    public LogPosition? End { get; init; }

    /// <summary>Whether the source is known to lack a sound copy of this cluster's log.</summary>
    public bool IsUnusable { get; init; }

    /// <summary>Describes a voter that has its data, from its answer or from the inspection of its volume.</summary>
    public static RecoveryCandidate OfMember(PlanContext view, MemberContext member)
    {
        string name = member.Name;
        string since = member.Record.SilentSince is { } time ? $" It has not served since {time.UtcDateTime:u}." : "";
        if (member.Answer is { } answer)
        {
            (ulong term, ulong index) = RestoreChecks.RecencyOf(view, member)!.Value;
            var end = new LogPosition(term, index, answer.Revision);
            return new(name, $"{name} has reached {end}, and revision {end.Revision}.{since}") { End = end };
        }

        VolumeInspection? inspection = member.Pod?.Inspection;
        if (inspection?.Contents is not { } contents)
        {
            string cause = inspection?.Failure is { } failure ? $" ({failure.TrimEnd('.')})" : member.ProblemSuffix;
            return new(name, $"{name} does not answer, and its volume was not read{cause}.{since}");
        }

        if (ProblemOf(view, contents) is { } problem)
            return new(name, $"The volume of {name} cannot be used: {problem.TrimEnd('.')}.") { IsUnusable = true };
        var stored = new LogPosition(contents.Term, contents.Index, contents.Revision);
        return new(name, $"The volume of {name} has reached {stored}, and at least revision {stored.Revision}.{since}")
        {
            End = stored,
        };
    }

    /// <summary>Describes the archive by its latest moment, which a Job has restored.</summary>
    public static RecoveryCandidate OfArchive(PlanContext view, ArchivePoint point)
    {
        var end = new LogPosition(point.Term, point.Index, point.Revision);
        string finding = $"The archive has reached {end}, and revision {end.Revision}, as of {point.Time:u}.";
        return RecordConverter.ParseId(point.ClusterId) == view.Observed.Record.ClusterId
            ? new(ArchiveName, finding) { End = end }
            : new(ArchiveName, $"{finding} That is the log of the earlier cluster {point.ClusterId}.")
            {
                IsUnusable = true,
            };
    }

    /// <summary>Describes an archive that no Job has read, by what its archiver has last reported.</summary>
    /// <param name="why">Words that follow "The archive".</param>
    public static RecoveryCandidate OfUnreadArchive(KvArchiveStatus? status, string why)
    {
        string reported = status is { UntilRevision: { } revision, Until: { } time }
            ? $" It was last reported to have revision {revision}, as of {time:u}."
            : "";
        return new(ArchiveName, $"The archive {why.TrimEnd('.')}.{reported}");
    }

    private static string? ProblemOf(PlanContext view, VolumeContents contents)
    {
        if (contents.Problem is not null)
            return contents.Problem;
        bool isOwn = RecordConverter.ParseId(contents.ClusterId) == view.Observed.Record.ClusterId;
        return isOwn ? null : $"it has the data of the cluster {contents.ClusterId}";
    }
}
