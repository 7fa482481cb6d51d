using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Resources.Pods;
using Kv.Operator.Sites.Standbys;

namespace Kv.Operator.Sites.Promotions;

/// <summary>Builds the Jobs that write the source notice, and interprets their results. The notice is a file in a
/// source cluster's archive which says that a promoted standby has replaced that cluster, and names that successor. The
/// notice is signed with the archive's private key, so that write access to the bucket alone is not enough to stop a
/// cluster.</summary>
internal static class SourceNotice
{
    private static readonly TimeSpan BetweenAttempts = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan QuickRetriesFor = TimeSpan.FromDays(3);

    /// <summary>The time limit of the Job that writes the source notice. The limit is long because the Job lists the
    /// whole archive, which can have millions of files. The limit does not delay a retry, because the Job fails by
    /// itself if the bucket does not answer.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromHours(1);

    /// <summary>Returns the backup folder whose credentials a promoted standby uses to write the source notice. If the
    /// promoted cluster's own archive is in the same store as the source's, the Job uses that archive's credentials,
    /// because they can write. The credentials in spec.standby may only allow reading.</summary>
    public static BackupFolder FolderOf(ClusterLayout layout)
    {
        var source = StoreAccess.Of(layout.Spec.Standby!.Destination);
        bool sharesStore = layout.ArchiveDestination is { } own && StoreAccess.Of(own).IsSameStore(source);
        return sharesStore ? ArchiverPod.FolderOf(layout) : StandbyPod.FolderOf(layout);
    }

    /// <summary>Builds the Job that writes the notice which tells a source cluster that its promoted standby has
    /// replaced it. The promoted cluster's ID and the revision of the promotion are passed as environment variables,
    /// because the image of an earlier release would reject unknown flags.</summary>
    public static V1Job Build(ClusterLayout layout, KvStandbyStatus promoted)
    {
        string name = $"mark-{ShortHash.Of($"{layout.Uid} {promoted.SourceId}")}"[..12];
        V1Job job = Build(layout, name, [$"--cluster-id={promoted.SourceId}"]);
        IList<V1EnvVar> variables = job.Spec.Template.Spec.Containers[0].Env;
        variables.Add(new V1EnvVar { Name = "KV_REPLACED_BY", Value = layout.Cluster.Status.ClusterId });
        if (promoted.Revision?.ToString(CultureInfo.InvariantCulture) is { } revision)
            variables.Add(new V1EnvVar { Name = "KV_REPLACED_AT_REVISION", Value = revision });
        return job;
    }

    /// <summary>Builds a Job that tests in a dry run whether a standby could write the notice which tells its source
    /// cluster that it is replaced.</summary>
    /// <param name="sourceId">The source cluster's ID, as the standby reports it.</param>
    public static V1Job BuildTrial(ClusterLayout layout, string name, string? sourceId) =>
        Build(layout, name, [$"--cluster-id={sourceId}", "--dry-run"]);

    /// <summary>Turns the outcome of the Job that writes the source notice into the assessment for the condition
    /// SourceNotified.</summary>
    /// <param name="before">The earlier attempts, if any. Their last failure stays visible while the next attempt runs.
    /// </param>
    public static Assessment Assess(FolderOutcome outcome, string? sourceId, StoredNoticeAttempts? before)
    {
        string marked = $"The archive of the source {sourceId} has a mark which says that the source was replaced.";
        return outcome switch
        {
            { Failure: { } failure } =>
                Assessment.False(failure.Reason, $"The source's archive cannot be marked: {failure.Message}"),
            { Output: { } output } when Stops(output) => Assessment.True("Marked", marked),
            { Output: not null } =>
                Assessment.True(
                    "Marked", $"{marked} This mark only warns and does not stop the source, so hibernate the source."),
            _ when before?.Failure is { } lastFailure => lastFailure,
            _ => Assessment.Unknown("Marking", "A Job marks the source's archive."),
        };
    }

    /// <summary>Whether a failed Job should be deleted now, so that the next attempt starts to write the notice which
    /// tells a source cluster that it is replaced. Retries are quick, because the source may come back together with
    /// its bucket, and takes writes until it sees the notice. After three days of failures, a failed Job is instead
    /// left to expire, which takes five minutes.</summary>
    /// <param name="before">The earlier attempts; null if there were none.</param>
    public static bool IsRetryDue(FolderOutcome outcome, StoredNoticeAttempts? before, DateTime now)
    {
        DateTime? created = outcome.Job?.CreationTimestamp();
        return outcome.Failure is not null && now - created >= BetweenAttempts &&
            now - before?.Since < QuickRetriesFor;
    }

    /// <summary>Whether the notice "you are replaced" makes the source cluster stop, according to the output of the Job
    /// that writes or tests the notice. False means that the source only shows a warning for the notice.</summary>
    public static bool Stops(string output) => JobResult.Parse<NoticeResult>(output)?.Stops == true;

    /// <summary>Returns the last revision of the source cluster that a promoted standby's first member has, as reported
    /// by the init container that turned the standby's data into that member's. Returns null if there is no pod, or if
    /// that container has not succeeded, or has reported no revision.</summary>
    public static long? RevisionIn(V1Pod? member)
    {
        V1ContainerStateTerminated? promotion = member?.Status.InitContainerStatuses
            ?.FirstOrDefault(each => each.Name == VolumePreparation.PromoteContainer)?.State?.Terminated;
        return promotion?.ExitCode == 0 ? JobResult.Parse<StandbyStatus>(promotion.Message)?.Revision : null;
    }

    /// <summary>Builds a Job that writes the source notice. The Job gets the private key of the source's archive, with
    /// which it signs the notice.</summary>
    private static V1Job Build(ClusterLayout layout, string name, string[] flags)
    {
        V1Job job = FolderOf(layout).Job(name, ["archive", "mark-replaced", StandbyPod.FromFlag(layout), .. flags]);
        JobDeadline.Set(job, JobDeadline.ShortStartMax, RunMax);
        job.Spec.Template.Spec.Containers[0].Env.Add(StandbyPod.IdentityVariable(layout));
        return job;
    }

    private sealed record NoticeResult(bool Stops);
}
