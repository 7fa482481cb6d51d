using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Configuration.Times;
using Kv.Operator.Resources.Jobs;
using Kv.Operator.Resources.ToolPods;

namespace Kv.Operator.Backups.Archives;

/// <summary>Builds the pod that archives a cluster's log. The archiver discovers the members itself, so a membership
/// change does not restart it.</summary>
public static class ArchiverPod
{
    /// <summary>The label that identifies an archiver pod. Its value is the name of the cluster.</summary>
    public const string Label = Names.Archiver;

    public const string Container = "archiver";

    /// <summary>The longest duration that the operator passes to the archiver, about 95 years. As a retention period,
    /// it means that nothing is deleted.</summary>
    private static readonly TimeSpan Longest = TimeSpan.FromMinutes(50_000_000);

    /// <summary>The archiver's flags that only set timing and limits, and so do not change which archive it
    /// writes.</summary>
    private static readonly string[] PaceFlags = ["--interval", "--keep-for", "--base-interval", "--held-log-bytes"];

    /// <summary>Builds the archiver. The cluster must have a cluster ID, and its spec must have spec.archive.</summary>
    public static V1Pod Build(ClusterLayout layout)
    {
        layout = layout.Working;
        V1PodTemplateSpec template = FolderOf(layout).LongLivedPod(LabelOf(layout), Container, Arguments(layout));
        SnapshotJob.AddLogin(template.Spec, layout);
        template.Spec.TerminationGracePeriodSeconds = 15; // The archiver needs this time for its last upload.
        template.Spec.Containers[0].Resources = layout.Spec.Archive?.Resources ?? DefaultResources(layout);

        V1Pod pod = ToolPod.Of(layout, template);
        pod.Metadata.GenerateName = $"{layout.Name}-archiver-";
        return pod;
    }

    internal static ToolLabel LabelOf(ClusterLayout layout) => new(Label, layout.Name);

    /// <summary>Returns the archiver pod's flag that names the public keys for which it encrypts, or null if the pod
    /// writes unencrypted files.</summary>
    internal static string? RecipientsOf(V1Pod pod) =>
        FlagsOf(pod).FirstOrDefault(flag => flag.StartsWith("--recipient=", StringComparison.Ordinal));

    /// <summary>Whether an archiver pod is known to write to the archive that the spec names now. That is the case if
    /// its flags differ from the desired flags at most in timing and limits.</summary>
    internal static bool HasDestinationOf(V1Pod pod, ClusterLayout layout)
    {
        static bool Matters(string flag) => !PaceFlags.Contains(flag.Split('=')[0]);
        return FlagsOf(pod).Where(Matters).SequenceEqual(FlagsOf(Build(layout)).Where(Matters));
    }

    internal static BackupFolder FolderOf(ClusterLayout layout) =>
        new(layout, layout.ArchiveDestination!) { ServiceAccountName = layout.Spec.Archive!.ServiceAccountName };

    /// <summary>Returns the flags that give a kv-node command the cluster's client address and its cluster
    /// ID.</summary>
    internal static string[] ClusterFlags(ClusterLayout layout) =>
    [
        $"--endpoints={layout.ClientScheme}://{layout.ClientService}.{layout.Namespace}.svc." +
            $"{layout.Defaults.ClusterDomain}:{ClusterLayout.ClientPort}",
        $"--cluster-id={layout.Cluster.Status?.ClusterId}",
    ];

    private static IList<string> FlagsOf(V1Pod pod) => pod.Spec.Containers.First(each => each.Name == Container).Args;

    /// <summary>Returns the command line of the archiver. While the cluster is paused, the retention period is so long
    /// that the archiver deletes nothing.</summary>
    private static string[] Arguments(ClusterLayout layout)
    {
        ArchiveSpec spec = layout.Spec.Archive!;
        TimeSpan? keepFor = layout.Spec.Paused == true ? Longest : DurationText.Parse(spec.KeepFor);
        static string Minutes(TimeSpan? span) => string.Create(
            CultureInfo.InvariantCulture, $"{Math.Min(span?.TotalMinutes ?? 0, Longest.TotalMinutes)}m");
        return
        [
            "archive", "run",
            .. ClusterFlags(layout),
            $"--to={SnapshotStorage.ArchiveUrlOf(layout, layout.ArchiveDestination!)}",
            $"--owner={layout.ArchiveOwner}",
            $"--interval={spec.IntervalSeconds}s",
            $"--keep-for={Minutes(keepFor)}",
            $"--base-interval={Minutes(DurationText.Parse(spec.BaseEvery))}",
            $"--held-log-bytes={new ExactQuantity(spec.HeldLogSize).RoundUp()}",
            $"--listen={layout.ListenAddress}:{ClusterLayout.MetricsPort}",
            $"--scratch={SnapshotJob.ScratchFolder}",

            // An archiver that keeps failing exits, so that its container restarts. A restart is the only way to load a
            // changed Secret into the container's environment.
            "--exit-after-failing=5m",
            .. SnapshotJob.EncodingFlags(layout.ArchiveDestination!),
        ];
    }

    /// <summary>Returns the archiver's resources if the spec sets none. They are derived from the members' resources,
    /// because if a ResourceQuota requires a CPU limit, the members have such a limit too.</summary>
    private static V1ResourceRequirements DefaultResources(ClusterLayout layout)
    {
        V1ResourceRequirements resources = JobResources.DefaultsFor(layout.Spec.Resources)[0];
        (resources.Limits ??= new Dictionary<string, ResourceQuantity>())["memory"] = "256Mi";
        return resources;
    }
}
