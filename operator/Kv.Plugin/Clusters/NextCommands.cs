using Kv.Operator.Api;
using Kv.Operator.Problems;
using Kv.Plugin.Advising;
using Kv.Plugin.Fields;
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
        nameof(DerivedKinds.AuthenticationOff), nameof(DerivedKinds.DestinationUnusable),
        nameof(DerivedKinds.CopyDestinationUnusable), Reasons.InvalidSchedule,
    ];

    /// <summary>Returns the command for a problem of a cluster in its present state; null if there is none.</summary>
    public static string? For(Problem problem, ClusterView cluster) => problem.Reason switch
    {
        var reason when reason == nameof(DerivedKinds.Paused) ||
            ProblemRating.IsHeldUpByPause(cluster.Says(ConditionTypes.Paused), reason) =>
            $"kubectl patch kvcluster {cluster.Arguments} {Kubectl.ManagerFlag} " +
            """--type merge -p '{"spec":{"paused":false}}'""",
        Reasons.NotAllowed when QuotesAdmissionPolicy(problem.Message) => cluster.EditCommand,
        Reasons.EarlierLife => null, // Its message has the commands.
        Reasons.QuorumLost when cluster.Status.At(StatusField.Recovery) is not null =>
            $"kubectl get kvr {cluster.Scope}",

        // A promoted cluster is sealed until its second member votes, and no other site is involved in that.
        Reasons.Sealed when !cluster.IsSealed => For(Reasons.PodUnschedulable, cluster.Name, cluster.Scope),
        Reasons.Replaced when cluster.IsAsleep => SiteHints.CommandToFollowFrom(cluster),
        Reasons.SourceReplaced => SiteHints.CommandToFollowSuccessor(cluster),
        Reasons.SourceRestored or Reasons.SourceRebuilt or Reasons.OtherCluster or nameof(DerivedKinds.Gap)
            when cluster.IsStandby => SiteHints.CommandToFollowAgain(cluster),
        nameof(ObservedKinds.RotationWaiting) => $"kubectl get kvcluster {cluster.Arguments} " +
            $"-o jsonpath='{{.status.{StatusField.TlsClients}}}'",
        _ => For(problem.Reason, cluster.Name, cluster.Scope),
    };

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
            nameof(ObservedKinds.RecoveryRefused) =>
                $"kubectl annotate kvcluster {cluster} {Kubectl.ManagerFlag} {Names.Recover}-",
            Reasons.DataLost or Reasons.UpgradeSnapshotFailed or Reasons.EarlierLife => $"kubectl kv backups {cluster}",
            Reasons.Sealed => $"kubectl kv switchover {cluster} --to-context OTHER-SITE",
            Reasons.Replaced => $"kubectl kv hibernate {cluster}",
            Reasons.QuorumLost or Reasons.QuorumAtRisk or Reasons.MemberDown or Reasons.MemberReplacing =>
                $"kubectl get pods {pods} -o wide",
            Reasons.PodNotStarting or Reasons.PodUnschedulable or Reasons.SidecarFailing =>
                $"kubectl describe pods {pods}",
            Reasons.PodCrashing or Reasons.PodInitFailing or Reasons.AdoptionDelayed or
                nameof(DerivedKinds.MemberRepaired) =>
                $"kubectl logs {pods} --all-containers --prefix --ignore-errors --tail=20",
            Reasons.Corrupt or Reasons.UnexpectedMembers or Reasons.MembersChanged =>
                $"kubectl kv ctl {cluster} member list",
            Reasons.AccessDenied => $"kubectl kv ctl {cluster} user list",
            Reasons.NotAllowed => $"kubectl describe resourcequota,limitrange {scope}",
            Reasons.ForeignObject => $"kubectl get secrets,services,pods,pvc {scope}",
            nameof(ObservedKinds.PrefixFull) or nameof(ObservedKinds.PrefixOverQuota) => $"kubectl kv top {cluster}",
            nameof(ObservedKinds.SnapshotFailed) or nameof(DerivedKinds.BackupMissing) or
                nameof(DerivedKinds.CopyMissing) or nameof(DerivedKinds.BackupKeyMissing) =>
                $"kubectl kv backups {cluster}",
            nameof(DerivedKinds.FileDamaged) or nameof(DerivedKinds.TrialRestoreFailed) =>
                $"kubectl kv snapshot {cluster}",
            nameof(ObservedKinds.UserRefused) or nameof(DerivedKinds.UsersNotApplied) => $"kubectl get kvusers {scope}",
            nameof(ObservedKinds.DeletionFailed) or nameof(DerivedKinds.BackupUnconfirmed) or
                nameof(DerivedKinds.ImportFailed) => $"kubectl get jobs,pods {scope}",
            nameof(DerivedKinds.ArchiveFailing) or nameof(DerivedKinds.RetentionStalled) =>
                $"kubectl logs -l {Names.Archiver}={name} {scope} --tail=20",
            nameof(DerivedKinds.NotFollowing) => $"kubectl logs -l {Names.Standby}={name} {scope} --tail=20",
            nameof(DerivedKinds.VolumeLost) or nameof(DerivedKinds.VolumeNotGrowing) => $"kubectl describe pvc {pods}",
            nameof(DerivedKinds.MemberUnreachable) or nameof(DerivedKinds.QuorumInOnePlace) or
                nameof(ProblemAdvice.PodsNotReady) => $"kubectl get pods {pods} -o wide",
            _ => null,
        };
    }

    /// <summary>Whether a message quotes the API server's denial by a policy or a webhook, about which the namespace's
    /// quotas say nothing.</summary>
    private static bool QuotesAdmissionPolicy(string message) =>
        message.Contains("ValidatingAdmissionPolicy", StringComparison.Ordinal) ||
        message.Contains("admission webhook", StringComparison.Ordinal);
}
