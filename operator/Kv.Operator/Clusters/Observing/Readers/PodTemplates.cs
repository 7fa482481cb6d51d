using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Observing.Readers;

/// <summary>Keeps the settings behind each template hash that a member runs or may return to.</summary>
internal static class PodTemplates
{
    private static readonly string[] AccessFlags = ["auth-token=", "-crl-", "-allowed-", "cipher-suites", "--tls-"];

    private static readonly string[] PlacementFields =
    [
        "spec.resources", "spec.scheduling", "spec.podMetadata.labels", "spec.pod.containers",
        "spec.pod.initContainers", "spec.pod.volumes",
    ];

    /// <summary>The stored templates, those of the pods, and last the desired one.</summary>
    public static IReadOnlyList<PodTemplate> Read(
        ClusterLayout layout, DesiredCluster desired, ObservedCluster observed, IReadOnlyList<V1Pod> pods)
    {
        if (desired.Problem is not null || observed.Record.ClusterId == 0)
            return [];
        var wanted = new PodTemplate(desired.Template, MemberSettings.TemplateOf(layout))
        {
            QuotaBytes = desired.QuotaBytes,
        };
        List<PodTemplate> all =
        [
            .. (layout.Cluster.Status.Settings?.Templates ?? []).Where(each => each.Hash != desired.Template)
                .Select(each => Describe(layout, each.Hash ?? "", each.Spec ?? "", wanted)).OfType<PodTemplate>(),
            wanted,
        ];
        foreach (ObservedPod found in observed.Pods.Where(each => each is { IsOurs: true, ClientPort: not null }))
        {
            if (all.Exists(each => each.Hash == found.Template))
                continue;
            V1Pod pod = pods.First(each => each.Uid() == found.Uid);
            int source = all.FindIndex(each => each.BuildsAs == pod.GetAnnotation(Names.TemplateHash));
            if (source >= 0)
                all.Insert(source, all[source] with { Hash = found.Template });
            else if (Describe(layout, found.Template, RunningSettings.Of(pod, layout), wanted) is { } running)
                all.Insert(0, running);
        }

        bool hasDefaultMemory = observed.Volumes.Any(volume => volume is { IsOurs: true, HasDefaultMemory: true });
        return all.Count == 1 ? all : [.. all.Select(Compare)];

        PodTemplate Compare(PodTemplate template)
        {
            ClusterLayout its = layout.WithTemplate(template.Settings) ?? layout;
            return template with
            {
                Access = AccessOf(its),
                HasMoreMemory = MemoryLimitOf(its, hasDefaultMemory) > MemoryLimitOf(layout, hasDefaultMemory),
            };
        }
    }

    /// <summary>Drops the templates that no member needs.</summary>
    public static KvPodTemplate[] Write(PlanContext context) =>
    [
        .. context.Observed.Templates
            .Where(each => each.Hash == context.Desired.Template ||
                context.Members.Any(member => each.Hash == member.Record.Served || each.Hash == member.Pod?.Template))
            .Select(each => new KvPodTemplate { Hash = each.Hash, Spec = each.Settings }),
    ];

    private static PodTemplate? Describe(ClusterLayout layout, string hash, string settings, PodTemplate wanted)
    {
        if (layout.WithTemplate(settings) is not { } earlier)
            return null;
        string[] changes = MemberSettings.Differences(settings, wanted.Settings);
        return new PodTemplate(hash, settings)
        {
            BuildsAs = MemberPod.HashOf(earlier),
            QuotaBytes = earlier.QuotaBytes,
            Changes = MemberSettings.IsFromPod(settings) ? "" : string.Join(", ", changes.Select(
                field => field == "spec.image" && layout.Spec.Version is not null ? "spec.version" : field)),
            HasOtherPlacement = changes.Any(
                change => PlacementFields.Any(field => change.StartsWith(field, StringComparison.Ordinal))),
            IsTooOld = Releases.EtcdVersionOf(VersionSteps.OfImage(earlier.MemberImage)) is { } version &&
                VersionSteps.Parse(layout.Cluster.Status.DataVersion) is { } data &&
                VersionSteps.IsLater(data, version),
        };
    }

    private static long MemoryLimitOf(ClusterLayout layout, bool hasDefaultMemory)
    {
        V1ResourceRequirements? resources = layout.Spec.Resources;
        if (ObservedStateReader.BytesOf(resources?.Limits, "memory") is > 0 and var limit)
            return limit;
        bool getsDefault = hasDefaultMemory && ObservedStateReader.BytesOf(resources?.Requests, "memory") == 0;
        return getsDefault ? StoreSizing.DefaultMemoryMebibytes(layout.QuotaBytes) << 20 : long.MaxValue;
    }

    /// <summary>The flags that decide who gets in, and the sources of the files that they name.</summary>
    private static string AccessOf(ClusterLayout its)
    {
        V1PodSpec pod = MemberPod.Build(its, "member", PodStart.Resume, "", isServing: false).Spec;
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
