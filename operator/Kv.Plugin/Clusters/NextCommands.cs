using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>The command to paste for each problem. It makes the change that cures the problem. If the cure lies outside
/// the cluster, or needs a person's judgement first, it shows what that person must see.</summary>
internal static class NextCommands
{
    /// <param name="scope">See <see cref="ClusterView.Scope"/>.</param>
    /// <returns>Null for a reason that is not known, as from a later operator.</returns>
    public static string? For(string reason, string name, string scope)
    {
        string cluster = $"{name} {scope}";
        string pods = $"-l kvoperator.io/cluster={name} {scope}";
        return reason switch
        {
            _ when IsCuredInSpec(reason) => $"kubectl edit kvcluster {cluster} {Kubectl.ManagerFlag}",
            "RecoveryRefused" => $"kubectl annotate kvcluster {cluster} {Kubectl.ManagerFlag} kvoperator.io/recover-",
            "DataLost" or "UpgradeSnapshotFailed" => $"kubectl kv backups {cluster}",
            "Sealed" => $"kubectl kv switchover {cluster} --to-context OTHER-SITE",
            "Replaced" => $"kubectl kv hibernate {cluster}",
            "QuorumLost" or "QuorumAtRisk" or "MemberDown" or "MemberReplacing" => $"kubectl get pods {pods} -o wide",
            "PodNotStarting" or "PodUnschedulable" => $"kubectl describe pods {pods}",
            "PodCrashing" or "PodInitFailing" or "AdoptionDelayed" =>
                $"kubectl logs {pods} --all-containers --prefix --ignore-errors --tail=20",
            "Corrupt" or "UnexpectedMembers" or "MembersChanged" => $"kubectl kv ctl {cluster} member list",
            "AccessDenied" => $"kubectl kv ctl {cluster} user list",
            "NotAllowed" => $"kubectl describe resourcequota,limitrange {scope}",
            "ForeignObject" => $"kubectl get secrets,services,pods,pvc {scope}",
            _ => null,
        };
    }

    private static bool IsCuredInSpec(string reason) => reason
        is "InvalidSpec" or "ResumeUncertain" or "CertManagerMissing" or "TlsChangeRefused" or "HibernationBlocked"
        or "PodImageMissing" or "PodOutOfMemory" or "RolloutStalled" or "UnsupportedVersion" or "UnexpectedVersion"
        or "StoreFull" or "LowSpace" or "LowMemory" or "CannotGrow" or "CannotShrink"
        or "RestoreFailed" or "RecoveryFailed" or "SecretMissing" or "ClaimMissing"
        or "EtcdUnreachable" or "EtcdUntrusted" or "EtcdUnsupported" or "EtcdIsAnother" or "EtcdMismatch";
}
