using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Archives;
using Kv.Operator.Members;
using Kv.Operator.Objects;
using Kv.Operator.Planning;
using Kv.Operator.Snapshots;

namespace Kv.Operator.Sites;

/// <summary>Seals the source of a switchover, and lifts the seal for its key. The seal is in the members' data, so
/// neither removing an annotation nor losing the status lifts it. Each step is saved before it is taken.</summary>
internal sealed class SealKeeper(IKubernetesClient client, IMemberClient calls, ISnapshotEvents events)
{
    private const int CalledOffMax = 32;

    public static bool HasWork(V1KvCluster cluster, PlanContext view) => view.HasFormed &&
        (cluster.Status.Seal?.Step is SealStep.Sealing or SealStep.Lifting || Decide(cluster, view) is not null ||
            CalledOffOnLeader(cluster, view) is not null);

    /// <param name="voter">Null if no member serves.</param>
    public async Task KeepAsync(V1KvCluster cluster, PlanContext view, MemberEndpoint? voter, CancellationToken token)
    {
        if (Decide(cluster, view) is { } next)
            cluster = await SaveAsync(cluster, next, token);
        if (cluster.Status.Seal is null || voter is null)
            return;
        KvSealStatus status = KubernetesJson.Clone(cluster.Status.Seal);
        try
        {
            // A request that had timed out can still set a seal that has been called off since.
            if (CalledOffOnLeader(cluster, view) is { } late)
                await calls.SealAsync(voter, late, isSealed: false, token);
            if (status.Step is not (SealStep.Sealing or SealStep.Lifting))
                return;
            await calls.SealAsync(voter, status.Id!, status.Step == SealStep.Sealing, token);
            (status.Step, status.Message) = (status.Step == SealStep.Sealing ? SealStep.Sealed : SealStep.Lifted, null);
        }
        catch (MemberCallException failure)
        {
            status.Message = failure.Message;
        }

        await SaveAsync(cluster, status, token);
    }

    // Another member may be behind, and still have a seal that was lifted.
    private static string? OnLeader(PlanContext view) =>
        view.Members.FirstOrDefault(member => member is { IsLeader: true, IsHealthy: true })?.Answer!.Seal;

    private static string? CalledOffOnLeader(V1KvCluster cluster, PlanContext view) =>
        cluster.Status.Seal?.CalledOff?.FirstOrDefault(id => id == OnLeader(view));

    /// <returns>The status to save; null if it stays as it is.</returns>
    private static KvSealStatus? Decide(V1KvCluster cluster, PlanContext view)
    {
        KvSealStatus now = cluster.Status.Seal ?? new KvSealStatus();
        bool isActive = now.Step is SealStep.Sealing or SealStep.Sealed;
        if (SealRequest.LiftedIn(cluster) is { } lifted && IsNew(lifted) && (!isActive || lifted == now.Id))
        {
            string[] all = [.. (now.CalledOff ?? []).TakeLast(CalledOffMax - 1), lifted];
            return new KvSealStatus { Id = lifted, Step = SealStep.Lifting, CalledOff = all };
        }

        if (isActive)
            return now.Step == SealStep.Sealed && OnLeader(view) == Seals.None ? Begin(now.Id!) : null;
        if (OnLeader(view) is { } found && Seals.IsId(found) && IsNew(found))
            return Begin(found);
        if (now.Step == SealStep.Lifting || SealRequest.Read(cluster) is not { } request)
            return null;
        if (!IsNew(request.Id) || request.Id == now.Id)
            return null;

        // A refusal lifts nothing. If the status was lost, silent members may have this very seal.
        return WhyRefused(cluster, view, request) is { } why
            ? new KvSealStatus { Id = request.Id, Step = SealStep.Refused, Message = why, CalledOff = now.CalledOff }
            : Begin(request.Id);

        bool IsNew(string id) => now.CalledOff?.Contains(id) != true;

        KvSealStatus Begin(string id) => new() { Id = id, Step = SealStep.Sealing, CalledOff = now.CalledOff };
    }

    private static string? WhyRefused(V1KvCluster cluster, PlanContext view, SealRequest request)
    {
        if (request.ClusterId != cluster.Status.ClusterId)
            return "The standby follows another cluster.";
        if (view.Desired.IsReplaced)
            return "Another standby has already replaced this cluster.";
        if (request.ExpiresAt < view.Now.ToUnixTimeSeconds())
            return "The request has expired.";
        if (cluster.Status.Recovery is not null || view.Desired.IsHibernated)
            return "The cluster is being restored, or hibernates.";
        if (view.Others.Any())
            return "etcd members belong to the cluster, and cannot be sealed. Finish the adoption first.";
        if (view.Members.FirstOrDefault(member => member.Answer?.Seal is null) is { } unfit)
        {
            return $"{unfit.Name} cannot be sealed, because it " +
                (unfit.Answer is null ? "does not answer." : "is etcd, or a release before 10.4.0.");
        }

        if (!view.Quorum.Holds || view.Observed.Alarms.Count > 0)
            return "The cluster has an alarm, or no quorum.";
        V1Condition? archive = StatusWriter.ConditionOf(cluster, ArchiveReconciler.ConditionType);
        return archive?.Status == "True" ? null : $"The archive is not ready. {archive?.Message}".TrimEnd();
    }

    private async Task<V1KvCluster> SaveAsync(V1KvCluster cluster, KvSealStatus status, CancellationToken token)
    {
        V1KvCluster saved = await StatusWriter.SaveAsync(client, cluster, next => next.Status.Seal = status, token);
        if ((status.Id, status.Step) != (cluster.Status.Seal?.Id, cluster.Status.Seal?.Step))
        {
            string text = $"The seal {status.Id} is in the step {status.Step}. {status.Message}".TrimEnd();
            events.Publish(saved, status.Step == SealStep.Refused, "Seal", text);
        }

        return saved;
    }
}
