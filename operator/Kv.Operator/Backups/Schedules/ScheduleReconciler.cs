using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.ApiCalls;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Creates scheduled KvSnapshots one at a time and deletes expired ones. A due run is saved in the status
/// before its snapshot is created. The snapshot's name is derived from the due time, so it is created only once.
/// </summary>
public sealed class ScheduleReconciler(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    /// <summary>Secrets are not watched, so this is how long a change to one can go unnoticed.</summary>
    private static readonly TimeSpan RereadAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    private readonly ForeignBackups _foreign = new(client, clock);
    private readonly DestinationAccess _access = new(client, clock);
    private readonly SnapshotImport _import = new(client, clock);

    /// <summary>Whether this reconciler writes the condition.</summary>
    public static bool Writes(V1Condition condition) =>
        condition.Type is SchedulePlan.ConditionType or ForeignBackups.ConditionType or SnapshotImport.ConditionType
            or DestinationAccess.ConditionType or DestinationAccess.CopyConditionType or ScheduledCopies.ConditionType;

    /// <returns>The requeue delay; null for no requeue.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, @namespace, cancellationToken);
        if (cluster is null || cluster.DeletionTimestamp() is not null)
            return null;

        // A status that a backup tool has restored describes the original, until the cluster's controller discards it.
        if (cluster.Status?.ObservedUid is { } writtenFor && writtenFor != cluster.Uid())
            return Soon;
        if (cluster.Spec.Snapshots is null)
        {
            await WriteAsync(cluster, status: null, [], cancellationToken);
            return null;
        }

        var layout = new ClusterLayout(cluster, defaults);
        var snapshots = ClusterSnapshots.Of(
            layout, await client.ListAsync<V1KvSnapshot>(@namespace, cancellationToken: cancellationToken));
        BackupKeys keys = await BackupKeys.ReadAsync(client, @namespace, layout.IdentitySecret, cancellationToken);
        AccessTest[] tests = await _access.CheckAsync(layout, snapshots, cancellationToken);
        DestinationState target = tests[0].Target;
        var plan = SchedulePlan.Make(cluster, snapshots, target, keys, clock.GetUtcNow());
        DestinationAccess.Record(plan.Status, tests);
        DestinationCheck check = await _foreign.CheckAsync(layout, target, plan.Status, cancellationToken);
        FolderStep[] steps =
        [
            .. tests.Select(test => test.Step),
            await _import.AdvanceAsync(layout, target, plan.Status, cancellationToken),
        ];
        var copies =
            ScheduledCopies.Plan(layout, snapshots, target, tests.ElementAtOrDefault(1)?.Target, clock.GetUtcNow());
        await WriteAsync(
            cluster,
            plan.Status,
            [plan.Condition, check.Condition, copies.Condition, .. steps.Select(step => step.Condition)],
            cancellationToken);
        if (check.Condition is { Status: "True" } found && ForeignBackups.ConditionOf(cluster)?.Status != "True")
            events.Publish(cluster, isWarning: true, ForeignBackups.ConditionType, found.Message ?? "");
        foreach (V1Job job in steps.Select(step => step.Finished).Append(check.Finished).OfType<V1Job>())
            await client.DeleteAsync(job, "Background", cancellationToken);

        bool isToBeMade = plan.Status.Current is { } current && snapshots.Scheduled.All(each => each.Name() != current);
        if (isToBeMade)
            await MakeAsync(cluster, plan.Status, cancellationToken);
        if (copies.Missing is { } copy)
            await CreateAsync(cluster, copy, cancellationToken);
        if (cluster.Spec.Paused != true) // A person may be looking for the backup to restore.
            await DeleteUnwantedAsync(layout, plan, copies, snapshots.LastReadable(keys), cancellationToken);

        bool mustCheckAgain = isToBeMade && check.Condition?.Status == "Unknown";
        return steps.Select(step => step.Recheck)
            .Append(check.Recheck ?? (mustCheckAgain ? Soon : PauseAfter(plan, copies, cluster))).Min();
    }

    private TimeSpan PauseAfter(SchedulePlan plan, ScheduledCopies copies, V1KvCluster cluster)
    {
        DateTimeOffset now = clock.GetUtcNow();
        bool isWell = plan.Condition.Status == "True" && copies.Condition is null or { Status: "True" };
        DateTimeOffset next = isWell ? defaults.Pace.NextRead(cluster.Uid(), now, RereadAfter) : now + RereadAfter;
        if (plan.Due is { } due && due < next)
            next = due;
        return next - now > Soon ? next - now : Soon;
    }

    private async Task DeleteUnwantedAsync(
        ClusterLayout layout,
        SchedulePlan plan,
        ScheduledCopies copies,
        IEnumerable<V1KvSnapshot> spared,
        CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;
        foreach (V1KvSnapshot misplaced in plan.Misplaced.Concat(copies.Misplaced))
        {
            string text = $"Recreating the pending snapshot {misplaced.Name()} because its destination changed.";
            await DeleteAsync(cluster, misplaced, "SnapshotReplaced", text, cancellationToken);
        }

        // A restored snapshot expires only once its file can be deleted with it.
        V1KvSnapshot[] due =
        [
            .. plan.Expired.Concat(copies.Expired).Except(spared)
                .Where(each => !SnapshotReport.IsWhole(each) || SnapshotLineage.FindProblem(each, layout) is null)
                .Where(each => !copies.Originals.Contains(each.Name()))
                .Where(each => each.Name() != cluster.Status?.Hibernation?.Snapshot),
        ];
        foreach (V1KvSnapshot expired in await UnreadAsync(cluster, due, cancellationToken))
        {
            string text = $"Deleting the snapshot {expired.Name()} according to the retention policy.";
            await DeleteAsync(cluster, expired, "SnapshotExpired", text, cancellationToken);
        }
    }

    /// <summary>Filters out snapshots in use by a restore. Checks all clusters in the namespace, because any of them
    /// may restore from one.</summary>
    private async Task<IReadOnlyList<V1KvSnapshot>> UnreadAsync(
        V1KvCluster cluster, V1KvSnapshot[] snapshots, CancellationToken cancellationToken)
    {
        if (snapshots.Length == 0)
            return [];
        IList<V1KvCluster> clusters =
            await client.ListAsync<V1KvCluster>(cluster.Namespace(), cancellationToken: cancellationToken);
        string?[] restoring = [.. await SnapshotUsage.OfRestoresAsync(client, cluster.Namespace(), cancellationToken)];
        return
        [
            .. snapshots.Where(each => !restoring.Contains(each.Name()))
                .Where(each => !clusters.Any(reader => SnapshotUsage.IsReadBy(reader, each))),
        ];
    }

    private async Task DeleteAsync(
        V1KvCluster cluster, V1KvSnapshot snapshot, string reason, string text, CancellationToken cancellationToken)
    {
        events.Publish(cluster, isWarning: false, reason, text);
        await client.DeleteAsync(snapshot, cancellationToken);
    }

    private async Task MakeAsync(V1KvCluster cluster, KvScheduleStatus status, CancellationToken cancellationToken)
    {
        SnapshotScheduleSpec spec = cluster.Spec.Snapshots!;
        DateTime? run = new[] { status.LastRun, status.RestoredAt }.Max();
        var snapshot = new V1KvSnapshot
        {
            Metadata = new V1ObjectMeta
            {
                Name = status.Current,
                NamespaceProperty = cluster.Namespace(),
                Labels = new Dictionary<string, string>
                {
                    [SnapshotNames.ScheduleLabel] = cluster.Name(),
                    [Names.ManagedBy] = Names.FieldManager,
                },
                Annotations = new Dictionary<string, string>
                {
                    [Names.ClusterUid] = cluster.Uid(),
                    [SnapshotNames.ScheduledAt] = run is null ? "" : TimeConverter.ToText(run.Value),
                },
            },
            Spec = new KvSnapshotSpec
            {
                Cluster = cluster.Name(),
                Destination = KubernetesJson.Clone(spec.Destination),
                Deadline = spec.Deadline,
                DeletionPolicy = SnapshotDeletion.Delete,
            },
        };
        await CreateAsync(cluster, snapshot, cancellationToken);
    }

    private async Task CreateAsync(V1KvCluster cluster, V1KvSnapshot snapshot, CancellationToken cancellationToken)
    {
        try
        {
            await client.CreateAsync(snapshot, OwnWrites.Real, cancellationToken);
            events.Publish(
                cluster, isWarning: false, "SnapshotScheduled", $"Created the KvSnapshot {snapshot.Name()}.");
        }
        catch (KubernetesException exception) when (exception.IsAlreadyExists)
        {
            // An earlier reconcile created it.
        }
    }

    private Task WriteAsync(
        V1KvCluster cluster, KvScheduleStatus? status, V1Condition?[] own, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(client, cluster, whole => whole.Snapshots = status, Writes, own, cancellationToken);
}
