using System.Globalization;
using k8s.Models;
using Kv.Kubernetes.Entities;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Objects;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Archives;

/// <summary>Builds the pod that archives a cluster's log, from the pod template of a backup Job. The archiver discovers
/// the members itself, so a membership change does not restart it.</summary>
public static class ArchiverPod
{
    /// <summary>Pod label whose value is the name of the cluster.</summary>
    public const string Label = "kvoperator.io/archiver";

    public const string Container = "archiver";

    /// <summary>The cluster must have an ID and an archive.</summary>
    public static V1Pod Build(ClusterLayout layout)
    {
        layout = layout.Working;
        ArchiveSpec spec = layout.Spec.Archive!;
        V1PodTemplateSpec template = FolderOf(layout).Job("", Arguments(layout)).Spec.Template;
        SnapshotJob.AddLogin(template.Spec!, layout);
        template.Spec!.RestartPolicy = "Always";
        template.Spec.TerminationGracePeriodSeconds = 15; // for the last write
        V1Container container = template.Spec.Containers![0];
        container.Name = Container;
        container.Resources = spec.Resources ?? DefaultResources(layout);
        container.Ports = [new V1ContainerPort { Name = "status", ContainerPort = ClusterLayout.MetricsPort }];
        if (container.Env!.All(each => each.Name != "POD_IP"))
            container.Env!.Add(NodeVariables.FromField("POD_IP", "status.podIP"));

        // The archiver never ends, so a Job's protection from autoscalers would keep its node forever.
        template.Metadata!.Annotations = layout.Spec.PodMetadata?.Annotations;
        var pod = new V1Pod { Metadata = KubernetesJson.Clone(template.Metadata), Spec = template.Spec };
        pod.Metadata.Labels!.Remove(SnapshotNames.JobLabel);
        pod.SetLabel(Label, layout.Name);
        pod.SetAnnotation(Names.TemplateHash, ShortHash.Of(KubernetesJson.Serialize(pod)));

        // The name is new each time, because the previous pod may be stuck on a dead node.
        pod.Metadata.GenerateName = $"{layout.Name}-archiver-";
        pod.Metadata.NamespaceProperty = layout.Namespace;
        pod.Metadata.OwnerReferences = [layout.Cluster.MakeOwnerReference()];
        return pod;
    }

    internal static BackupFolder FolderOf(ClusterLayout layout) =>
        new(layout, layout.ArchiveDestination!) { ServiceAccountName = layout.Spec.Archive!.ServiceAccountName };

    /// <summary>The flags that name the running cluster.</summary>
    internal static string[] ClusterFlags(ClusterLayout layout) =>
    [
        $"--endpoints={layout.ClientScheme}://{layout.ClientService}.{layout.Namespace}.svc." +
            $"{layout.Defaults.ClusterDomain}:{ClusterLayout.ClientPort}",
        $"--cluster-id={layout.Cluster.Status?.ClusterId}",
    ];

    private static string[] Arguments(ClusterLayout layout)
    {
        ArchiveSpec spec = layout.Spec.Archive!;
        static string Minutes(string span) => string.Create(
            CultureInfo.InvariantCulture, $"{Math.Min(DurationText.Parse(span)?.TotalMinutes ?? 0, 50_000_000)}m");
        return
        [
            "archive", "run",
            .. ClusterFlags(layout),
            $"--to={SnapshotStorage.ArchiveUrlOf(layout, layout.ArchiveDestination!)}",
            $"--owner={layout.Uid}",
            $"--interval={spec.IntervalSeconds}s",
            $"--keep-for={Minutes(spec.KeepFor)}",
            $"--base-interval={Minutes(spec.BaseEvery)}",
            $"--held-log-bytes={new ExactQuantity(spec.HeldLogSize).RoundUp()}",
            $"--listen={layout.ListenAddress}:{ClusterLayout.MetricsPort}",
            $"--scratch={SnapshotJob.ScratchFolder}",

            // Exiting restarts the container, which is the only way to load a changed Secret into its environment.
            "--exit-after-failing=5m",
            .. SnapshotJob.EncodingFlags(layout.ArchiveDestination!),
        ];
    }

    // The defaults follow the members' resources: if a ResourceQuota requires a CPU limit, the members have one too.
    private static V1ResourceRequirements DefaultResources(ClusterLayout layout)
    {
        V1ResourceRequirements resources = JobResources.DefaultsFor(layout.Spec.Resources)[0];
        (resources.Limits ??= new Dictionary<string, ResourceQuantity>())["memory"] = "256Mi";
        return resources;
    }
}
