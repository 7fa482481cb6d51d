using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Describes an action for events and the status: what is done to which object, and why.</summary>
internal static class EventText
{
    /// <summary>Returns the text of the event and of the status message for an action: what the operator does or waits
    /// for, and why.</summary>
    public static string Of(ClusterAction action) => action switch
    {
        ClusterAction.Wait => $"Waiting for {action.Why.TrimEnd('.')}.",
        _ when SummaryOf(action) is { } summary => $"{summary}. {action.Why}",
        _ => action.Why,
    };

    /// <summary>Returns a sentence that says what the action does to which object. Returns null if the action's own
    /// explanation (<see cref="ClusterAction.Why"/>) already says that.</summary>
    private static string? SummaryOf(ClusterAction action) => action switch
    {
        ClusterAction.Join join => $"Adding member {join.Member}",
        ClusterAction.RebuildStatus recall => $"Recording member {recall.Member} again",
        ClusterAction.EnterPhase { Phase: MemberPhase.Joining } enter => $"Member {enter.Member} is joining",
        ClusterAction.EnterPhase { Phase: MemberPhase.Ready } enter => $"Member {enter.Member} is ready",
        ClusterAction.EnterPhase { Phase: MemberPhase.Leaving } enter => $"Member {enter.Member} is leaving",
        ClusterAction.EnterPhase { Phase: MemberPhase.Replacing } enter => $"Replacing member {enter.Member}",
        ClusterAction.Forget forget => $"Dropping {forget.Member} from the status",
        ClusterAction.TakeSnapshot take => $"Taking the snapshot {take.Name}",
        ClusterAction.TakeLastSnapshot take => $"Taking the snapshot {take.Name}",
        ClusterAction.UpdatePeerUrl update => $"Changing the peer URL of {update.Member}",
        ClusterAction.DropRequest => "Removing the move-leader annotation",
        ClusterAction.FenceVolume fence => $"Retaining the volume of {fence.Member}",
        ClusterAction.UseVolume use => $"Using the volume of {use.Member}",
        ClusterAction.CreateVolume create => $"Creating a volume for {create.Member}",
        ClusterAction.MarkVolume mark => $"Marking the volume of {mark.Member} as initialized",
        ClusterAction.GrowVolume grow => $"Resizing the volume of {grow.Member}",
        ClusterAction.RetainVolume retain => $"Retaining the volume of {retain.Member}",
        ClusterAction.ResumeVolume resume => $"Reusing the volume of {resume.Member}",
        ClusterAction.InspectVolume inspect => $"Inspecting the volume of {inspect.Member}",
        ClusterAction.TakeCopy take => $"Starting from the volume of {take.Member}",
        ClusterAction.AdoptPod adopt => $"Adopting pod {adopt.Member}",
        ClusterAction.DeleteVolume delete => $"Deleting the volume of {delete.Member}",
        ClusterAction.CreatePod create => $"Creating pod {create.Member}",
        ClusterAction.OpenToClients open => $"Adding {open.Member} to the client Service",
        ClusterAction.DeletePod delete => $"Deleting pod {delete.Member}",
        ClusterAction.RestartPod restart => $"Restarting pod {restart.Member}",
        ClusterAction.AddLearner add => $"Adding {add.Member} as a learner",
        ClusterAction.Promote promote => $"Promoting {promote.Member} to voter",
        ClusterAction.Remove remove => $"Removing {remove.Member.TrimStart('~')} from the cluster",
        ClusterAction.MoveLeader move => $"Moving leadership from {move.From.TrimStart('~')} to {move.To}",
        ClusterAction.Compact => "Compacting the oldest key history, as far as that makes room",
        ClusterAction.Defragment defragment => $"Defragmenting {defragment.Member}",
        ClusterAction.Disarm disarm => $"Disarming the {disarm.Kind.ToString().ToUpperInvariant()} alarm",
        _ => null,
    };
}
