using Kv.Kubernetes;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Step 4 of a pass. Saves the cluster's status, and publishes the events that follow from its changes.
/// </summary>
internal sealed class StatusRecorder(IKubernetesClient client, IClusterEvents events, OperatorDefaults defaults)
{
    /// <summary>Saves the status with the decision to take the planned action, before that action runs. If another
    /// writer has changed the KvCluster since it was read, this method throws, and so the action does not
    /// run.</summary>
    public async Task<PlannedPass> RecordIntentAsync(PlannedPass pass, RecordingMemory memory, CancellationToken token)
    {
        bool? isProtected =
            await memory.Protection.CheckAsync(client, pass.Layout.Cluster, pass.Observation.Observed.Now, token);
        pass = pass with { Step = pass.Step with { IsProtected = isProtected } };

        // An action that was refused last time is reported only after the new attempt. Otherwise the status would
        // alternate between "in progress" and "blocked" for as long as the refusal lasts.
        if (pass.RetriesRefusedAction)
            return pass;
        return await SaveAndAnnounceAsync(pass, memory, token);
    }

    /// <summary>Saves the status, and publishes an event about the step's action.</summary>
    public async Task<PlannedPass> SaveAndAnnounceAsync(
        PlannedPass pass, RecordingMemory memory, CancellationToken token)
    {
        pass = await SaveAsync(pass, token);
        Announce(pass.Layout.Cluster, pass.Step.Action, memory);
        return pass;
    }

    /// <summary>Builds the KvCluster's status from what this reconcile pass has seen and decided, and writes the status
    /// if it has changed. Some changes also cause an event, such as a step of a CA rotation or a member's damaged
    /// file.</summary>
    /// <returns>The pass with the KvCluster as the API server now has it.</returns>
    public async Task<PlannedPass> SaveAsync(PlannedPass pass, CancellationToken token)
    {
        V1KvCluster before = pass.Layout.Cluster;
        KvClusterStatus status = StatusReport.Make(pass.Layout, pass.Observation, pass.Record, pass.Step);
        V1KvCluster written = await StatusWriter.SaveAsync(client, before, changed => changed.Status = status, token);
        if (written == before)
            return pass;

        if (status.AuthorityRotation != before.Status?.AuthorityRotation)
        {
            string text = status.AuthorityRotation ?? "The CA rotation is complete. The old CA is no longer trusted.";
            events.Publish(written, isWarning: false, EventReasons.RotateAuthority, text);
        }

        Exposure.Publish(before.Status, written, events);
        AccessConditions.Publish(before.Status, written, events);
        RepairEvents.Publish(before.Status, written, events);
        return pass with { Layout = new ClusterLayout(written, defaults) { Spec = pass.Layout.Spec } };
    }

    /// <summary>Publishes a Kubernetes event about the chosen action, which is a warning if the cluster is blocked. A
    /// routine action is only logged. Waiting, doing nothing, and a repetition of the last event are not
    /// announced.</summary>
    private void Announce(V1KvCluster cluster, ClusterAction action, RecordingMemory memory)
    {
        if (action is ClusterAction.Nothing or ClusterAction.Wait)
            return;
        string reason = EventReasons.Of(action);
        string text = EventText.Of(action);
        if (memory.LastEvent == (reason, text))
            return;

        memory.LastEvent = (reason, text);
        if (EventReasons.IsRoutine(action))
            events.LogStep(cluster, reason, text);
        else
            events.Publish(cluster, isWarning: action is ClusterAction.Blocked, reason, text);
    }
}
