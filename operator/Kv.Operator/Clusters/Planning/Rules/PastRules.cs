using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;

namespace Kv.Operator.Clusters.Planning.Rules;

/// <summary>Keeps a cluster from serving before it knows its past. An empty store in the place of a lost one would
/// report each key as absent, and a site that a standby has replaced would be a second writer. Each command in these
/// messages has a line of its own, so that a person can copy it.</summary>
internal static class PastRules
{
    private const string Folders = "the backup folders to be read, which may have the data of an earlier cluster";

    /// <summary>Holds back the first member of a new cluster until its backup folders are known to have no earlier
    /// cluster's data, or a person has chosen. Returns null if the member may start.</summary>
    public static ClusterAction? HoldFirstMember(PlanContext context) => context.Observed.Past switch
    {
        { Mark: { Stops: true } mark } past => new ClusterAction.Blocked(BlockReason.EarlierLife, Describe(mark, past)),
        { IsPending: true } => context.Wait(Folders),
        { Failure: { } failure } past => new ClusterAction.Blocked(
            BlockReason.BackupsUnreadable,
            $"The cluster does not start until it has checked its backups for an earlier cluster's data. {failure} " +
            $"The operator tries again. Skip the check only if you want no such data. " +
            DescribeStart(past, "without the check")),
        { Backup: { } backup } past => new ClusterAction.Blocked(BlockReason.EarlierLife, Describe(backup, past)),
        _ => null,
    };

    /// <summary>Whether the plan has come as far as the first member, and needs to know the past.</summary>
    public static bool AwaitsFolders(PlanContext context, ClusterAction action) => action == context.Wait(Folders);

    /// <summary>Holds back the members of a cluster that resumes or wakes until its archiver has looked for a mark. The
    /// wait is short, because a bucket that is down must not keep existing data from serving.</summary>
    public static ClusterAction? AwaitMark(PlanContext context)
    {
        if (!context.Desired.AwaitsMark || !context.HasFormed || context.Members.Any(each => each.Pod is not null))
            return null;
        HibernationRecord? hibernation = context.Observed.Record.Hibernation;
        if (hibernation is { Step: not HibernationStep.Waking })
            return null;

        // The members of a resumed cluster have just been recorded.
        DateTimeOffset? since = hibernation?.Since ?? context.Members.Min(each => (DateTimeOffset?)each.Record.Since);
        return context.Now - since < context.Desired.Times.MarkWait
            ? context.Wait("the archiver to check that no standby has replaced this cluster")
            : null;
    }

    private static string Describe(EarlierMark mark, ObservedPast past) =>
        "The cluster does not start, because a standby has replaced an earlier cluster of this name. To make it a " +
        "standby of the other site, run kubectl kv standby there. Only if that site is gone, delete the files in " +
        $"{mark.Folder}, and this status then offers the earlier cluster's data." +
        (past.IsImport ? $"\n{DescribeStart(past, "anyway")}" : "");

    private static string DescribeStart(ObservedPast past, string how) =>
        $"To start {(past.HasBootstrap ? "from spec.bootstrap" : "empty")} {how}, run:\n{past.StartCommand}";

    private static string Describe(EarlierBackup backup, ObservedPast past)
    {
        string warning = past.Mark is { } mark
            ? $" A file in {mark.Folder} says that a standby has taken over, so first make sure that no other site " +
                "serves."
            : "";
        return "The cluster does not start, because its backups have the data of an earlier cluster: " +
            $"{backup.Description}.{warning}\nTo restore that data, run:\n{backup.RestoreCommand}\n" +
            DescribeStart(past, "on purpose");
    }
}
