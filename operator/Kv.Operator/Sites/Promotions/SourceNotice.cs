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

/// <summary>Builds and judges the Jobs that mark the source's archive as replaced. The mark names the successor, and
/// is signed with the archive's private key, so that write access to the bucket cannot stop a cluster.</summary>
internal static class SourceNotice
{
    private static readonly TimeSpan BetweenAttempts = TimeSpan.FromSeconds(15);
    private static readonly TimeSpan HurryFor = TimeSpan.FromDays(3);

    /// <summary>The command lists the whole archive, which can have millions of files. It gives up by itself if the
    /// bucket does not answer, so this long limit does not delay the next attempt.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromHours(1);

    /// <summary>A standby may have credentials that only read. Those of its own archive can write.</summary>
    public static BackupFolder FolderOf(ClusterLayout layout)
    {
        var source = StoreAccess.Of(layout.Spec.Standby!.Destination);
        bool sharesStore = layout.ArchiveDestination is { } own && StoreAccess.Of(own).IsSameStore(source);
        return sharesStore ? ArchiverPod.FolderOf(layout) : StandbyPod.FolderOf(layout);
    }

    /// <summary>The facts are not flags, because the image of an earlier release would reject those.</summary>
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

    public static V1Job BuildTrial(ClusterLayout layout, string name, string? sourceId) =>
        Build(layout, name, [$"--cluster-id={sourceId}", "--dry-run"]);

    /// <param name="before">The condition SourceNotified. A failure stays visible during the next attempt.</param>
    public static Assessment Assess(FolderOutcome outcome, string? sourceId, V1Condition? before)
    {
        string marked = $"The archive of {sourceId} says that it was replaced.";
        return outcome switch
        {
            { Failure: { } failure } =>
                Assessment.False(failure.Reason, $"The source's archive cannot be marked: {failure.Message}"),
            { Output: { } output } when Stops(output) => Assessment.True("Marked", marked),
            { Output: not null } =>
                Assessment.True("Marked", $"{marked} This mark only warns, so hibernate the source."),
            _ when before?.Status == "False" => Assessment.False(before.Reason, before.Message),
            _ => Assessment.Unknown("Marking", "A Job marks the source's archive."),
        };
    }

    /// <summary>The source's bucket may return together with the source, which takes writes until it is marked. After
    /// a few days, a failed Job is left to expire, which takes five minutes.</summary>
    public static bool IsRetryDue(FolderOutcome outcome, V1Condition? before, DateTime now)
    {
        DateTime? created = outcome.Job?.CreationTimestamp();
        return outcome.Failure is not null && now - created >= BetweenAttempts &&
            now - before?.LastTransitionTime < HurryFor;
    }

    /// <summary>Whether the Job's result says that the mark stops the source. Otherwise it only warns.</summary>
    public static bool Stops(string output) => JobResult.Parse<NoticeResult>(output)?.Stops == true;

    /// <summary>The last revision of the source that a promoted member has; null if its pod does not say.</summary>
    public static long? RevisionIn(V1Pod? member)
    {
        V1ContainerStateTerminated? promotion = member?.Status.InitContainerStatuses
            ?.FirstOrDefault(each => each.Name == VolumePreparation.PromoteContainer)?.State?.Terminated;
        return promotion?.ExitCode == 0 ? JobResult.Parse<StandbyStatus>(promotion.Message)?.Revision : null;
    }

    private static V1Job Build(ClusterLayout layout, string name, string[] flags)
    {
        V1Job job = FolderOf(layout).Job(name, ["archive", "mark-replaced", StandbyPod.FromFlag(layout), .. flags]);
        JobDeadline.Set(job, JobDeadline.ShortStartMax, RunMax);
        job.Spec.Template.Spec.Containers[0].Env.Add(StandbyPod.IdentityVariable(layout));
        return job;
    }

    private sealed record NoticeResult(bool Stops);
}
