using System.Globalization;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Resources.MemberPods;

/// <summary>Makes a restore end all JWTs that were issued before it. A JWT carries the auth revision, which a restore
/// would set back, so that later changes of users would reach the JWT's revision again. The restored data therefore
/// gets an auth revision that is derived from the time. Only the first member is restored, and the others copy its
/// data.</summary>
internal static class TokenReset
{
    /// <summary>This is not a flag, because images of earlier releases reject an unknown flag.</summary>
    public const string Variable = "KV_RESTORE_MIN_AUTH_REVISION";

    /// <summary>Adds the variable to the container that restores or rebuilds the member's data, if the pod has one. A
    /// switchover loses no change of users, so its clients keep their tokens.</summary>
    public static void AddTo(V1Pod pod, ClusterLayout layout, RecoveryRecord? recovery, DateTimeOffset now)
    {
        if (recovery?.Seal is not null)
            return;
        bool isSurvivor = pod.GetAnnotation(Names.Recovery) is not null;
        V1Container? restoring = isSurvivor
            ? pod.Spec.Containers[0]
            : pod.Spec.InitContainers?.FirstOrDefault(
                each => each.Name is VolumePreparation.PromoteContainer or VolumePreparation.DetachContainer);
        if (restoring is not null)
            AddTo(restoring, layout, now);
    }

    public static void AddTo(V1Container container, ClusterLayout layout, DateTimeOffset now)
    {
        if (layout.Spec.Auth?.Jwt is null)
            return;
        string revision = RevisionFloor.At(now).ToString(CultureInfo.InvariantCulture);
        container.Env = [.. container.Env, new V1EnvVar { Name = Variable, Value = revision }];
    }
}
