using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Destinations;

/// <summary>A cluster's folder in one of the backup destinations that the cluster's spec names. This type builds the
/// Jobs and pods that work on the folder. The KvCluster owns those Jobs.</summary>
internal sealed record BackupFolder(ClusterLayout Layout, SnapshotDestination Destination)
{
    private const int TtlSeconds = 300;

    /// <summary>How long a Job that works on the backup folder may run. The limit is short, because a new cluster's
    /// first scheduled snapshot waits for the Job that searches the folder for another cluster's snapshots.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromMinutes(3);

    /// <summary>The service account of the folder's Jobs and pods; null to use that of the cluster's snapshot
    /// Jobs.</summary>
    public string? ServiceAccountName { get; init; }

    /// <summary>The URL of the folder with the cluster's snapshots.</summary>
    public string Url => Storage.Url;

    private SnapshotStorage Storage => SnapshotStorage.OfFolder(Layout, Destination);

    public string JobName(string what) => SnapshotNames.JobOf(Layout.Cluster, what);

    /// <summary>Builds a Job that runs a subcommand of <c>kv-node snapshot</c> on the cluster's backup
    /// folder.</summary>
    /// <param name="what">The end of the Job's name.</param>
    /// <param name="command">The subcommand, followed by its flags.</param>
    public V1Job SnapshotCommand(string what, params string[] command) =>
        Job(what, ["snapshot", command[0], $"--in={Url}", .. command[1..]]);

    /// <summary>Builds a Job that runs a kv-node command with access to the destination.</summary>
    /// <param name="what">The end of the Job's name.</param>
    public V1Job Job(string what, string[] arguments)
    {
        V1Job job = ToolJob.Build(Layout, Layout.Cluster, JobName(what), ServiceAccountName);
        JobDeadline.Set(job, JobDeadline.ShortStartMax, RunMax);
        job.Spec.TtlSecondsAfterFinished = TtlSeconds;
        AddCommand(job.Spec.Template, arguments);
        return job;
    }

    /// <summary>Builds the template of a pod that runs a kv-node command with access to the destination, and keeps
    /// running until the pod is deleted.</summary>
    public V1PodTemplateSpec LongLivedPod(ToolLabel label, string container, string[] arguments)
    {
        V1PodTemplateSpec template = ToolPod.Template(Layout, label, ServiceAccountName);
        AddCommand(template, arguments);
        ToolPod.MakeLongLived(template, container);
        return template;
    }

    /// <summary>Sets the kv-node command of the pod's first container, and gives that container the volume, credentials
    /// and flags with which to reach the backup destination.</summary>
    private void AddCommand(V1PodTemplateSpec template, string[] arguments)
    {
        Storage.AddTo(template);
        template.Spec.Containers[0].Args =
            [.. arguments, $"--message-file={ToolPod.MessageFile}", .. Storage.Access.Flags()];
    }
}
