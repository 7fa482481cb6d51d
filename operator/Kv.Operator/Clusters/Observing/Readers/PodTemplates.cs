using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Reads and writes the list of pod templates in a KvCluster's status. A template is the hash of a member's
/// desired pod, with the settings from which that pod is built. After a failed rollout, the list lets a member return
/// to the settings with which it last worked.</summary>
internal static class PodTemplates
{
    private static readonly string[] AccessFlags = ["auth-token=", "-crl-", "-allowed-", "cipher-suites", "--tls-"];

    private static readonly string[] PlacementFields =
    [
        "spec.resources", "spec.scheduling", "spec.podMetadata.labels", "spec.pod.containers",
        "spec.pod.initContainers", "spec.pod.volumes",
    ];

    /// <summary>Returns all known pod templates, so that a member can return to earlier settings after a failed
    /// rollout. The list has the templates that the status stores, those of the existing pods, and as the last one the
    /// desired template. It is empty if the spec is invalid or the cluster has not formed.</summary>
    public static IReadOnlyList<PodTemplate> Read(
        ClusterLayout layout, DesiredCluster desired, ObservedCluster observed, IReadOnlyList<V1Pod> pods)
    {
        if (desired.Problem is not null || observed.Record.ClusterId == 0)
            return [];
        var wanted = new PodTemplate(desired.Template, MemberSettings.TemplateOf(layout))
        {
            Image = layout.MemberImage,
            QuotaBytes = desired.QuotaBytes,
        };
        List<PodTemplate> all =
        [
            .. (layout.Cluster.Status.Settings?.Templates ?? []).Where(each => each.Hash != desired.Template)
                .Select(each => Describe(layout, each.Hash ?? "", each.Spec ?? "", wanted)).OfType<PodTemplate>(),
            wanted,
        ];

        // A pod without a client port runs no member, and so has no template.
        foreach (ObservedPod found in observed.Pods.Where(each => each is { IsOurs: true, ClientPort: not null }))
        {
            if (all.Exists(each => each.Hash == found.Template))
                continue;

            // The status lacks this pod's template. If known settings build the same pod, the pod gets those settings.
            // Otherwise the settings are reconstructed from the pod itself, and count as the oldest template.
            V1Pod pod = pods.First(each => each.Uid() == found.Uid);
            int source = all.FindIndex(each => each.BuildsAs == pod.GetAnnotation(Names.TemplateHash));
            if (source >= 0)
                all.Insert(source, all[source] with { Hash = found.Template });
            else if (Describe(layout, found.Template, RunningSettings.Of(pod, layout), wanted) is { } running)
                all.Insert(0, running);
        }

        // An annotation on the claims says whether the members get the operator's default memory limit.
        bool hasDefaultMemory = observed.Volumes.Any(volume => volume is { IsOurs: true, HasDefaultMemory: true });
        return all.Count == 1 ? all : [.. all.Select(Compare)];

        // Adds what the planner must know before it returns a member to this template: which tokens and certificates
        // the member would accept, and whether it would have more memory than with the present spec.
        PodTemplate Compare(PodTemplate template)
        {
            ClusterLayout variant = layout.WithTemplate(template.Settings) ?? layout;
            return template with
            {
                Access = AccessOf(variant),
                HasMoreMemory = MemoryLimitOf(variant, hasDefaultMemory) > MemoryLimitOf(layout, hasDefaultMemory),
            };
        }
    }

    /// <summary>Returns the pod templates to store in the status: the desired template, and each template that a member
    /// runs or last worked with.</summary>
    public static KvPodTemplate[] Write(PlanContext context) =>
    [
        .. context.Observed.Templates
            .Where(each => each.Hash == context.Desired.Template ||
                context.Members.Any(member => each.Hash == member.Record.Served || each.Hash == member.Pod?.Template))
            .Select(each => new KvPodTemplate { Hash = each.Hash, Spec = each.Settings }),
    ];

    /// <summary>Describes earlier settings of a member's pod for the planner: how they differ from the wanted settings,
    /// and whether their image can still read the members' data. Returns null if the settings cannot be used to build a
    /// pod.</summary>
    /// <param name="hash">The hash of the pod that was built from the earlier settings.</param>
    /// <param name="settings">The earlier settings, as JSON.</param>
    private static PodTemplate? Describe(ClusterLayout layout, string hash, string settings, PodTemplate wanted)
    {
        if (layout.WithTemplate(settings) is not { } earlier)
            return null;

        string[] changes = MemberSettings.Differences(settings, wanted.Settings);
        return new PodTemplate(hash, settings)
        {
            BuildsAs = MemberPod.HashOf(earlier),
            Image = earlier.MemberImage,
            QuotaBytes = earlier.QuotaBytes,
            Changes = MemberSettings.IsFromPod(settings) ? "" : ListForUser(changes, layout.Spec),
            HasOtherPlacement = changes.Any(AffectsPlacement),
            IsTooOld = IsTooOldForData(earlier.MemberImage, layout.Cluster.Status.DataVersion),
        };
    }

    /// <summary>Joins the names of the changed fields. A changed image is named spec.version if the user chooses the
    /// image through that field.</summary>
    private static string ListForUser(string[] changes, KvClusterSpec spec)
    {
        string imageField = spec.Version is null ? "spec.image" : "spec.version";
        return string.Join(", ", changes.Select(field => field == "spec.image" ? imageField : field));
    }

    private static bool AffectsPlacement(string changedField) =>
        PlacementFields.Any(field => changedField.StartsWith(field, StringComparison.Ordinal));

    /// <summary>Whether the image is too old to read the members' databases, because their storage version is later
    /// than the etcd version that the image implements. The result is false if either version is unknown.</summary>
    private static bool IsTooOldForData(string image, string? dataVersion)
    {
        if (Releases.EtcdVersionOf(VersionSteps.OfImage(image)) is not { } ofImage)
            return false;
        return VersionSteps.Parse(dataVersion) is { } ofData && VersionSteps.IsLater(ofData, ofImage);
    }

    /// <summary>Returns the memory limit in bytes that a member's pod gets with these settings; the largest possible
    /// number if the pod gets no limit.</summary>
    /// <param name="hasDefaultMemory">Whether this cluster's members get the operator's default limit if the spec sets
    /// neither a memory limit nor a memory request.</param>
    private static long MemoryLimitOf(ClusterLayout layout, bool hasDefaultMemory)
    {
        V1ResourceRequirements? resources = layout.Spec.Resources;
        long limit = ObservedStateReader.BytesOf(resources?.Limits, "memory");
        if (limit > 0)
            return limit;
        bool getsDefault = hasDefaultMemory && ObservedStateReader.BytesOf(resources?.Requests, "memory") == 0;
        return getsDefault ? StoreSizing.DefaultMemoryMebibytes(layout.QuotaBytes) << 20 : long.MaxValue;
    }

    /// <summary>Returns a text that is equal for two sets of pod settings if their members accept the same tokens and
    /// certificates. The text has the flags that control access, and the Secrets or ConfigMaps from which the files in
    /// those flags come.</summary>
    /// <param name="variant">The cluster's layout with the pod settings to describe.</param>
    private static string AccessOf(ClusterLayout variant)
    {
        V1PodSpec pod = MemberPod.Build(variant, "member", PodStart.Resume, "", isServing: false).Spec;
        V1Container node = pod.Containers[0];
        string[] flags =
            [.. node.Args.Where(flag => AccessFlags.Any(part => flag.Contains(part, StringComparison.Ordinal)))];
        IEnumerable<string> sources =
            from mount in node.VolumeMounts
            where flags.Any(flag => flag.Contains($"={mount.MountPath}", StringComparison.Ordinal))
            join volume in pod.Volumes on mount.Name equals volume.Name
            select volume.Secret?.SecretName ?? volume.ConfigMap?.Name ?? KubernetesJson.Serialize(volume);
        return string.Join(' ', flags.Concat(sources).Order(StringComparer.Ordinal));
    }
}
