using Kv.Operator.Api;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Chooses the command that the user should run for each problem. Where possible, the command makes the change
/// that cures the problem. If the cure lies outside the cluster, or needs a person's judgement first, the command shows
/// the facts that the person needs.</summary>
internal static class NextCommands
{
    /// <summary>The reasons whose cure is a change of the cluster's spec.</summary>
    private static readonly HashSet<string> CuredInSpec =
    [
        Reasons.InvalidSpec, Reasons.ResumeUncertain, Reasons.CertManagerMissing, Reasons.TlsChangeRefused,
        Reasons.HibernationBlocked, Reasons.PodImageMissing, Reasons.PodOutOfMemory, Reasons.RolloutStalled,
        Reasons.UnsupportedVersion, Reasons.UnexpectedVersion, Reasons.StoreFull, Reasons.LowSpace, Reasons.LowMemory,
        Reasons.CannotGrow, Reasons.CannotShrink, Reasons.RestoreFailed, Reasons.RecoveryFailed, Reasons.SecretMissing,
        Reasons.ClaimMissing, Reasons.EtcdUnreachable, Reasons.EtcdUntrusted, Reasons.EtcdUnsupported,
        Reasons.EtcdIsAnother, Reasons.EtcdMismatch, Reasons.BackupsUnreadable,
    ];

    /// <summary>Returns the command for a problem's reason. Returns null if the reason has no command, as may be the
    /// case for a reason of a later operator.</summary>
    /// <param name="scope">The flags that select the cluster's namespace and site, from
    /// <see cref="ClusterView.Scope"/>.</param>
    public static string? For(string reason, string name, string scope)
    {
        string cluster = $"{name} {scope}";
        string pods = $"-l {Names.Cluster}={name} {scope}";
        return reason switch
        {
            _ when CuredInSpec.Contains(reason) => $"kubectl edit kvcluster {cluster} {Kubectl.ManagerFlag}",
            Reasons.RecoveryRefused => $"kubectl annotate kvcluster {cluster} {Kubectl.ManagerFlag} {Names.Recover}-",
            Reasons.DataLost or Reasons.UpgradeSnapshotFailed or Reasons.EarlierLife => $"kubectl kv backups {cluster}",
            Reasons.Sealed => $"kubectl kv switchover {cluster} --to-context OTHER-SITE",
            Reasons.Replaced => $"kubectl kv hibernate {cluster}",
            Reasons.QuorumLost or Reasons.QuorumAtRisk or Reasons.MemberDown or Reasons.MemberReplacing =>
                $"kubectl get pods {pods} -o wide",
            Reasons.PodNotStarting or Reasons.PodUnschedulable => $"kubectl describe pods {pods}",
            Reasons.PodCrashing or Reasons.PodInitFailing or Reasons.AdoptionDelayed =>
                $"kubectl logs {pods} --all-containers --prefix --ignore-errors --tail=20",
            Reasons.Corrupt or Reasons.UnexpectedMembers or Reasons.MembersChanged =>
                $"kubectl kv ctl {cluster} member list",
            Reasons.AccessDenied => $"kubectl kv ctl {cluster} user list",
            Reasons.NotAllowed => $"kubectl describe resourcequota,limitrange {scope}",
            Reasons.ForeignObject => $"kubectl get secrets,services,pods,pvc {scope}",
            _ => null,
        };
    }
}
