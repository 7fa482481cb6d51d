using System.Diagnostics;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Recording;

/// <summary>The reasons of a cluster's events. Users filter events by these reasons, so each reason is spelled out
/// here, and stays the same when the type of its action is renamed.</summary>
public static class EventReasons
{
    public const string AdoptObjects = "AdoptObjects";
    public const string FileDamaged = "FileDamaged";
    public const string MemberRepaired = "MemberRepaired";
    public const string Open = "Open";
    public const string RotateAuthority = "RotateAuthority";

    /// <summary>Whether an action only carries out a decision that has already had its own event. Such an action is
    /// logged, but gets no Kubernetes event.</summary>
    public static bool IsRoutine(ClusterAction action) => action switch
    {
        ClusterAction.AddFinalizer or ClusterAction.OpenToClients => true,
        ClusterAction.CreateVolume or ClusterAction.MarkVolume => true,
        ClusterAction.EnterPhase enter => enter.IsEndOfJoining,
        ClusterAction.CreatePod create => create.Start is PodStart.FormCluster or PodStart.JoinCluster,
        _ => false,
    };

    /// <summary>Returns the reason of the Kubernetes event that announces an action. Some reasons differ from their
    /// action's name, because users filter events by reason, and so a released reason must not change.</summary>
    public static string Of(ClusterAction action) => action switch
    {
        ClusterAction.Blocked blocked => blocked.BlockReason.ToString(),
        ClusterAction.Nothing => "Nothing",
        ClusterAction.Wait => "Wait",
        ClusterAction.AddFinalizer => "TakeInHand",
        ClusterAction.RemoveFinalizer => "LetGo",
        ClusterAction.RecordClusterId => "LatchCluster",
        ClusterAction.EndAdoption => "EndAdoption",
        ClusterAction.Join => "Join",
        ClusterAction.RebuildStatus => "Recall",
        ClusterAction.EnterPhase => "EnterPhase",
        ClusterAction.Forget => "Forget",
        ClusterAction.BeginRecovery => "BeginRecovery",
        ClusterAction.AdvanceRecovery => "AdvanceRecovery",
        ClusterAction.EndRecovery => "EndRecovery",
        ClusterAction.AcceptSnapshot => "AcceptSnapshot",
        ClusterAction.SkipSnapshot => "SkipSnapshot",
        ClusterAction.TakeSnapshot => "TakeSnapshot",
        ClusterAction.DropSnapshot => "DropSnapshot",
        ClusterAction.DropRequest => "DropRequest",
        ClusterAction.FenceVolume => "FenceVolume",
        ClusterAction.UseVolume => "UseVolume",
        ClusterAction.CreateVolume => "CreateVolume",
        ClusterAction.MarkVolume => "MarkVolume",
        ClusterAction.GrowVolume => "GrowVolume",
        ClusterAction.RetainVolume => "RetainVolume",
        ClusterAction.ResumeVolume => "ResumeVolume",
        ClusterAction.ForgetCluster => "ForgetCluster",
        ClusterAction.InspectVolume => "InspectVolume",
        ClusterAction.TakeCopy => "TakeCopy",
        ClusterAction.AdoptPod => "AdoptPod",
        ClusterAction.DeleteVolume => "DeleteVolume",
        ClusterAction.CreatePod => "CreatePod",
        ClusterAction.OpenToClients => "OpenToClients",
        ClusterAction.DeletePod => "DeletePod",
        ClusterAction.RestartPod => "RestartPod",
        ClusterAction.AddLearner => "AddLearner",
        ClusterAction.Promote => "Promote",
        ClusterAction.Remove => "Remove",
        ClusterAction.MoveLeader => "MoveLeader",
        ClusterAction.SwitchTls => "SwitchTls",
        ClusterAction.UpdatePeerUrl => "UpdatePeerUrl",
        ClusterAction.TakeLastSnapshot => "TakeLastSnapshot",
        ClusterAction.AdvanceHibernation => "AdvanceHibernation",
        ClusterAction.Compact => "Compact",
        ClusterAction.Defragment => "Defragment",
        ClusterAction.Disarm => "Disarm",
        ClusterAction.LiftSeal => "LiftSeal",
        ClusterAction.BecomeStandby => "BecomeStandby",
        _ => throw new UnreachableException($"{action} has no event reason."),
    };
}
