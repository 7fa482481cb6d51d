using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;

namespace Kv.Operator.Sites.Sealing;

/// <summary>Seals the source of a switchover, and lifts the seal for its key. The seal is in the members' data, so
/// neither removing an annotation nor losing the status lifts it. Each step is saved before it is taken.</summary>
internal sealed class SourceSealKeeper(IKubernetesClient client, IMemberClient calls, ISnapshotEvents events)
{
    /// <param name="voter">Null if no member serves.</param>
    public async Task KeepAsync(V1KvCluster cluster, PlanContext view, MemberEndpoint? voter, CancellationToken token)
    {
        if (SourceSealRules.Decide(cluster, view) is { } next)
            cluster = await SaveAsync(cluster, next, token);
        if (cluster.Status.Seal is null || voter is null)
            return;
        KvSealStatus status = KubernetesJson.Clone(cluster.Status.Seal);
        try
        {
            if (SourceSealRules.CalledOffOnLeader(cluster, view) is { } late)
                await calls.SealAsync(voter, late, isSealed: false, token);
            if (status.Step is not (SealStep.Sealing or SealStep.Lifting))
                return;
            await calls.SealAsync(voter, status.Id!, status.Step == SealStep.Sealing, token);
            (status.Step, status.Message) = (status.Step == SealStep.Sealing ? SealStep.Sealed : SealStep.Lifted, null);
        }
        catch (MemberCallException exception)
        {
            status.Message = exception.Message;
        }

        await SaveAsync(cluster, status, token);
    }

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
