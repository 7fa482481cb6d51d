using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Backups.Destinations;
using Kv.Operator.Backups.Snapshots.Deletion;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Resources.ApiCalls;

namespace Kv.Operator.Backups.Schedules;

/// <summary>Runs a cluster's snapshot schedule. It creates the scheduled KvSnapshots one at a time, and deletes the
/// expired ones. A run that is due is saved in the status before its snapshot is created. The snapshot's name is
/// derived from the time of the run, so a repeated reconcile creates no second snapshot.</summary>
public sealed class ScheduleReconciler(
    IKubernetesClient client, ISnapshotEvents events, OperatorDefaults defaults, TimeProvider clock)
{
    /// <summary>The longest time between two reconciles of a schedule that has a problem. The operator does not watch
    /// Secrets, so this is how long a corrected Secret can go unnoticed.</summary>
    private static readonly TimeSpan RereadAfter = TimeSpan.FromMinutes(1);

    private static readonly TimeSpan Soon = TimeSpan.FromSeconds(1);

    private static readonly string[] OwnConditions =
    [
        SchedulePlan.ConditionType, ForeignBackups.ConditionType, SnapshotImport.ConditionType,
        DestinationAccess.ConditionType, DestinationAccess.CopyConditionType, ScheduledCopies.ConditionType,
    ];

    private readonly ForeignBackups _foreign = new(client, clock);
    private readonly DestinationAccess _access = new(client, clock);
    private readonly SnapshotImport _import = new(client, clock);
    private readonly SnapshotExpiry _expiry = new(client, events, new(client, events, defaults, clock));

    /// <summary>Whether a condition of a KvCluster is one of those that this reconciler owns.</summary>
    public static bool Writes(V1Condition condition) => OwnConditions.Contains(condition.Type);

    /// <summary>Runs one pass of a cluster's snapshot schedule, which creates the KvSnapshots that are due and deletes
    /// the expired ones. If the spec has no schedule, the pass only clears the schedule's status and
    /// conditions.</summary>
    /// <returns>The delay before the next reconcile; null if the cluster needs no further reconcile.</returns>
    /// <exception cref="KubernetesException">The API server rejected a request; retry later.</exception>
    public async Task<TimeSpan?> ReconcileAsync(string @namespace, string name, CancellationToken cancellationToken)
    {
        V1KvCluster? cluster = await client.GetAsync<V1KvCluster>(name, @namespace, cancellationToken);
        if (cluster is null || cluster.DeletionTimestamp() is not null)
            return null;

        // A status that a backup tool has restored describes the original cluster. The schedule waits until the
        // cluster's controller has discarded that status.
        if (cluster.Status?.ObservedUid is { } writtenFor && writtenFor != cluster.Uid())
            return Soon;
        if (cluster.Spec.Snapshots is null)
        {
            await WriteAsync(cluster, status: null, [], cancellationToken);
            return null;
        }

        return await AdvanceAsync(new ClusterLayout(cluster, defaults), cancellationToken);
    }

    /// <summary>Does the work of a cluster's snapshot schedule: tests the destinations, saves the next run and the
    /// health of the backups in the status, creates the KvSnapshots and copies that are due, and deletes the expired
    /// ones.</summary>
    /// <returns>The delay before the next reconcile.</returns>
    private async Task<TimeSpan?> AdvanceAsync(ClusterLayout layout, CancellationToken token)
    {
        // 1. Read the snapshots and the keys, and test the access to the destinations. A snapshot whose KvSnapshot was
        // deleted still counts, because its file exists.
        V1KvCluster cluster = layout.Cluster;
        var ledger = new SnapshotLedger(client, events, layout.Namespace, layout.Name);
        await ledger.LoadAsync(token);
        IList<V1KvSnapshot> inNamespace =
            await client.ListAsync<V1KvSnapshot>(layout.Namespace, cancellationToken: token);
        var snapshots = ClusterSnapshots.Of(layout, inNamespace, ledger.FindDeleted(inNamespace));
        BackupKeys keys = await BackupKeys.ReadAsync(client, layout.Namespace, layout.IdentitySecret, token);
        AccessTest[] tests = await _access.CheckAsync(layout, snapshots, token);
        DestinationState target = tests[0].Target;
        DestinationState? copyTarget = tests.ElementAtOrDefault(1)?.Target;

        // 2. Plan the snapshots and their copies, and advance the Jobs that look into the destination.
        var plan = SchedulePlan.Make(cluster, snapshots, target, keys, clock.GetUtcNow());
        DestinationAccess.Record(plan.Status, tests);

        // The search looks for another cluster's snapshots in the folder, and the import creates KvSnapshots for files
        // that already exist there.
        DestinationCheck search = await _foreign.CheckAsync(layout, target, plan.Status, token);
        FolderStep import = await _import.AdvanceAsync(layout, target, plan.Status, snapshots.Deleted, token);
        FolderStep[] steps = [.. tests.Select(test => test.Step), import];
        var copies = ScheduledCopies.Plan(layout, snapshots, target, copyTarget, clock.GetUtcNow());

        // 3. Save the plan and the Jobs' results. Only then may the finished Jobs be deleted.
        V1Condition?[] conditions =
            [plan.Condition, search.Condition, copies.Condition, .. steps.Select(step => step.Condition)];
        await WriteAsync(cluster, plan.Status, conditions, token);
        if (search.Result == ForeignSearch.Found && StoredForeignBackups.Read(cluster).Result != ForeignSearch.Found)
            events.Publish(cluster, isWarning: true, ForeignBackups.ConditionType, search.Condition?.Message ?? "");
        foreach (V1Job job in steps.Select(step => step.Finished).Append(search.Finished).OfType<V1Job>())
            await client.DeleteAsync(job, "Background", token);

        // 4. Create the snapshots that are due.
        bool startsRun = plan.Status.Current is { } current && snapshots.Scheduled.All(each => each.Name() != current);
        if (startsRun)
            await MakeAsync(cluster, plan.Status, token);
        if (copies.Missing is { } copy)
            await CreateAsync(cluster, copy, token);

        // 5. Delete the unwanted snapshots, but not while the cluster is paused, because a person may then be looking
        // for the backup to restore.
        IReadOnlyList<V1KvSnapshot> expired = [];
        if (cluster.Spec.Paused != true)
        {
            await DeleteMisplacedAsync(cluster, plan.Misplaced.Concat(copies.Misplaced), token);
            expired = await FindExpiredAsync(layout, plan, copies, snapshots.LastReadable(keys), token);
        }

        await _expiry.RunAsync(layout, ledger, inNamespace, expired, token);

        // A new snapshot waits until the destination has been searched for another cluster's snapshots. If that search
        // has no result, it must be started or read again soon.
        bool runAwaitsSearch = startsRun && search.Result is ForeignSearch.Running or ForeignSearch.Failed;
        TimeSpan delay = search.Recheck ?? (runAwaitsSearch ? Soon : PauseAfter(plan, copies, cluster));
        return steps.Select(step => step.Recheck).Append(delay).Min();
    }

    /// <summary>Returns the delay before the snapshot schedule's next reconcile. The delay ends when a snapshot is due
    /// or becomes too old, or when the Secrets must be read again, because the operator does not watch them. It is at
    /// least one second.</summary>
    private TimeSpan PauseAfter(SchedulePlan plan, ScheduledCopies copies, V1KvCluster cluster)
    {
        DateTimeOffset now = clock.GetUtcNow();
        bool isWell = plan.Backup.IsTrue && copies.IsUpToDate;
        DateTimeOffset next = isWell ? defaults.Pace.NextRead(cluster.Uid(), now, RereadAfter) : now + RereadAfter;
        if (plan.Due is { } due && due < next)
            next = due;
        return next - now > Soon ? next - now : Soon;
    }

    /// <summary>Deletes the pending KvSnapshots that name an earlier destination.</summary>
    private async Task DeleteMisplacedAsync(
        V1KvCluster cluster, IEnumerable<V1KvSnapshot> snapshots, CancellationToken cancellationToken)
    {
        foreach (V1KvSnapshot misplaced in snapshots)
        {
            string text = $"Recreating the pending snapshot {misplaced.Name()} because its destination changed.";
            events.Publish(cluster, isWarning: false, "SnapshotReplaced", text);
            await client.DeleteAsync(misplaced, cancellationToken);
        }
    }

    /// <summary>Returns the snapshots that retention has expired, unless something still needs them.</summary>
    /// <param name="spared">The newest snapshots that the present private keys can decrypt, which are kept even if they
    /// have expired.</param>
    private Task<IReadOnlyList<V1KvSnapshot>> FindExpiredAsync(
        ClusterLayout layout,
        SchedulePlan plan,
        ScheduledCopies copies,
        IEnumerable<V1KvSnapshot> spared,
        CancellationToken cancellationToken)
    {
        V1KvCluster cluster = layout.Cluster;

        // An expired snapshot is kept if the operator may not delete its file, which can be the case for a restored
        // snapshot. It is also kept while a copy reads from it, and while it is the last snapshot before a hibernation.
        V1KvSnapshot[] due =
        [
            .. plan.Expired.Concat(copies.Expired).Except(spared)
                .Where(each => !SnapshotReport.IsWhole(each) || SnapshotLineage.FindProblem(each, layout) is null)
                .Where(each => !copies.Originals.Contains(each.Name()))
                .Where(each => each.Name() != cluster.Status?.Hibernation?.Snapshot),
        ];
        return WithoutThoseInUseAsync(cluster, due, cancellationToken);
    }

    /// <summary>Returns those of the snapshots that no restore is using. All clusters of the namespace are checked,
    /// because any of them may be restoring from one of the snapshots.</summary>
    private async Task<IReadOnlyList<V1KvSnapshot>> WithoutThoseInUseAsync(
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

    /// <summary>Creates the KvSnapshot for the schedule's current run, under the name that the schedule's status has
    /// recorded for that run.</summary>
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

    /// <summary>Creates a KvSnapshot for the cluster's schedule, and announces it in an event. An existing KvSnapshot
    /// of that name is no error, so the call is safe to repeat.</summary>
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
            // An earlier reconcile has already created this snapshot.
        }
    }

    private Task WriteAsync(
        V1KvCluster cluster, KvScheduleStatus? status, V1Condition?[] own, CancellationToken cancellationToken) =>
        StatusWriter.SaveAsync(client, cluster, whole => whole.Snapshots = status, Writes, own, cancellationToken);
}
