using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;

namespace Kv.Operator.Sites.Sealing;

/// <summary>Sets and lifts a source cluster's seal, which makes the cluster refuse all writes so that its standby can
/// take over. The seal is lifted when the cluster is given the seal's key. The seal is stored in the members' data, so
/// neither removing an annotation nor losing the status lifts it. Each step is saved in the status before the members
/// are asked to carry it out.</summary>
internal sealed class SourceSealKeeper(IKubernetesClient client, IMemberClient calls, ISnapshotEvents events)
{
    /// <summary>Saves the next step in setting or lifting the cluster's seal in the status, and asks a member to carry
    /// that step out.</summary>
    /// <param name="voter">The member to call; null if no member serves, in which case the next step is only
    /// saved.</param>
    public async Task KeepAsync(V1KvCluster cluster, PlanContext view, MemberEndpoint? voter, CancellationToken token)
    {
        if (SourceSealRules.Decide(cluster, view) is { } next)
            cluster = await SaveAsync(cluster, next, token);
        if (cluster.Status.Seal is null || voter is null)
            return;
        KvSealStatus status = KubernetesJson.Clone(cluster.Status.Seal);
        try
        {
            // A seal that was called off can still reach the members through a late call, and is then lifted again.
            if (SourceSealRules.CalledOffOnLeader(cluster, view) is { } calledOffSeal)
                await calls.SealAsync(voter, calledOffSeal, isSealed: false, token);
            if (status.Step is not (SealStep.Sealing or SealStep.Lifting))
                return;
            bool isSealing = status.Step == SealStep.Sealing;
            await calls.SealAsync(voter, status.Id!, isSealing, token);
            status.Step = isSealing ? SealStep.Sealed : SealStep.Lifted;
            status.Message = null;
        }
        catch (MemberCallException exception)
        {
            status.Message = exception.Message;
        }

        await SaveAsync(cluster, status, token);
    }

    /// <summary>Saves the state of the cluster's seal in status.seal, and returns the saved cluster. An event is
    /// published if the seal or its step is new.</summary>
    private async Task<V1KvCluster> SaveAsync(V1KvCluster cluster, KvSealStatus status, CancellationToken token)
    {
        V1KvCluster saved = await StatusWriter.SaveAsync(client, cluster, next => next.Status.Seal = status, token);
        if (status.Id is not null && (status.Id, status.Step) != (cluster.Status.Seal?.Id, cluster.Status.Seal?.Step))
        {
            string text = $"The seal {status.Id} is in the step {status.Step}. {status.Message}".TrimEnd();
            events.Publish(saved, status.Step == SealStep.Refused, "Seal", text);
        }

        return saved;
    }
}
