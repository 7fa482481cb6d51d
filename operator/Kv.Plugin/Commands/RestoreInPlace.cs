using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Clusters.RestorePhases;

namespace Kv.Plugin.Commands;

/// <summary>Creates a KvRestore, shows its plan, and sets spec.confirm if the user agrees. The operator's
/// <c>RestoreReconciler</c> describes the whole protocol.</summary>
internal static class RestoreInPlace
{
    /// <summary>Restores the cluster in place, and waits until the cluster serves again.</summary>
    /// <param name="from">The value of <c>spec.from</c>. It may have null fields, because the API server drops
    /// them.</param>
    public static async Task<int> RunAsync(Invocation run, JsonObject from, long? newRevision)
    {
        await CompleteAsync(run, from, newRevision);
        RestoreProgress progress = run.Change.NewProgress();
        ClusterView cluster = await run.Change.FollowAsync(
            each => each.IsUp || each.IsAsleep, progress.OfRestoredCluster);
        new StatusScreen(run.Screen, cluster, DateTimeOffset.UtcNow).WriteOldVolumes();
        run.Screen.Line($"{run.Name} is {(cluster.IsAsleep ? "restored, and hibernates" : "ready")}.", Tone.Good);
        return 0;
    }

    /// <summary>Creates and confirms the KvRestore, and waits until it is done. At that point the first member has the
    /// data, and the others have yet to join.</summary>
    public static async Task CompleteAsync(Invocation run, JsonObject from, long? newRevision)
    {
        JsonNode created = await BeginAsync(run.Change, from, newRevision);
        string entity = $"{ClusterView.Restores}/{created.Name()}";
        string place = (run.Kubectl with { Namespace = created.Text("metadata.namespace") }).Place;
        string withdrawal = $"kubectl delete kvr {created.Name()}{place}";
        if ((from[OriginField.Survivor] ?? from[OriginField.Standby]) is null)
            run.Screen.Line($"To withdraw the restore before the restored cluster serves, run {withdrawal}");
        JsonNode restore = await run.Change.FollowRestoreAsync(entity, HasEnded);
        if (restore.Text(RestoreField.Phase) != nameof(RestorePhase.Done))
            throw new PluginException(run.Kubectl.WithScope(restore.Text(RestoreField.Message)));
        run.Screen.Line(restore.Text(RestoreField.Message), Tone.Strong);
    }

    /// <summary>Creates the KvRestore, and confirms its plan if the user agrees.</summary>
    public static async Task<JsonNode> BeginAsync(ClusterChange change, JsonObject from, long? newRevision)
    {
        var spec = new JsonObject { [RestoreSpecField.Cluster] = change.Name, [RestoreSpecField.From] = from };
        if (newRevision is not null)
            spec[RestoreSpecField.NewRevision] = newRevision; // An earlier CRD rejects the field even if it is null.
        JsonNode created = await change.Kubectl.CreateAsync(new JsonObject
        {
            ["apiVersion"] = ResourceKinds.ApiVersion,
            ["kind"] = ResourceKinds.Restore,
            ["metadata"] = JsonPaths.Nest("generateName", $"{change.Name}-"),
            ["spec"] = spec,
        });
        string entity = $"{ClusterView.Restores}/{created.Name()}";
        string plan = await AskAsync(change, entity, newRevision, from.Text(OriginField.BucketAsOf));
        await change.Kubectl.PatchAsync(entity, JsonPaths.Nest(RestoreField.Confirm, plan));
        return created;
    }

    /// <summary>Waits for the plan and asks the user to confirm it. If the user declines or interrupts, or the restore
    /// ends without a plan, the KvRestore is deleted, because it may hold a volume and delay the next restore. If only
    /// the wait times out, the KvRestore is left running.</summary>
    /// <returns>The ID of the plan that the user has confirmed.</returns>
    private static async Task<string> AskAsync(ClusterChange change, string entity, long? newRevision, string asOf)
    {
        JsonNode? restore = null;
        try
        {
            restore = await change.FollowRestoreAsync(entity, each => HasEnded(each) || IsAwaitingConfirmation(each));
            if (HasEnded(restore))
                throw new PluginException(change.Kubectl.WithScope(restore.Text(RestoreField.Message)));
            if (newRevision is not null && (long?)restore.At(RestoreField.BasisNewRevision) != newRevision)
            {
                throw new PluginException(
                    "the operator ignores --new-revision, so nothing was restored. Upgrade the operator and its " +
                    "CRDs first");
            }

            if (restore.Text(RestoreField.BasisBucketAsOf) != asOf)
            {
                throw new PluginException(
                    "the operator ignores --bucket-as-of, so nothing was restored. Upgrade the operator and its " +
                    "CRDs first");
            }

            PlanList.Write(change.Screen, change.Kubectl.WithScope(restore.Text(RestoreField.PlanSummary)));
            await change.ConfirmAsync();
            return restore.Text(RestoreField.PlanId);
        }
        catch (Exception) when (restore is not null || change.Kubectl.Interrupted.IsCancellationRequested)
        {
            await (change.Kubectl with { Interrupted = default }).RunAsync("delete", entity, "--ignore-not-found");
            throw;
        }
    }
}
