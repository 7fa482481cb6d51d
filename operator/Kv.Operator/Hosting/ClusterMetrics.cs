using System.Diagnostics.Metrics;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Backups.Snapshots.Model;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Hosting;

/// <summary>Publishes the Prometheus metrics of each cluster. The values are read from the cluster's status at scrape
/// time, so alerts always agree with <c>kubectl describe</c>, and operator replicas that are not the leader report the
/// same values. Do not change the metrics' names, because alerts depend on them.</summary>
internal sealed class ClusterMetrics
{
    private readonly Func<IReadOnlyList<V1KvCluster>> _clusters;
    private readonly Func<V1KvCluster, IEnumerable<V1KvSnapshot>> _snapshots;

    /// <summary>Registers the gauges that describe each cluster's health, members and backups. Their values are read at
    /// scrape time.</summary>
    /// <param name="meter">Creates the instruments.</param>
    /// <param name="clusters">Returns the current clusters.</param>
    /// <param name="snapshots">Returns a cluster's current snapshots.</param>
    public ClusterMetrics(
        Meter meter, Func<IReadOnlyList<V1KvCluster>> clusters, Func<V1KvCluster, IEnumerable<V1KvSnapshot>> snapshots)
    {
        (_clusters, _snapshots) = (clusters, snapshots);
        Observe(meter, "kvcluster_info", "Always 1. The version label is the lowest version among the members.", each =>
            [Sample(each, 1, ("version", each.Status.Version ?? ""))]);
        Observe(meter, "kvcluster_release_info", "Always 1. The label is the lowest release among the members.", each =>
            each.Status.Release is { } release ? [Sample(each, 1, ("release", release))] : []);
        Observe(meter, "kvcluster_ready", "1 if the cluster's Ready condition is true, otherwise 0.", each =>
            [Sample(each, IsTrue(each, ConditionTypes.Ready) ? 1 : 0)]);
        Observe(meter, "kvcluster_condition", "1 if the condition is true, otherwise 0, by condition type.", each =>
            ConditionsOf(each).Select(condition =>
                Sample(each, condition.Status == "True" ? 1 : 0, ("type", condition.Type))));
        Observe(meter, "kvcluster_problem", "1 for each reason in status.problems, with its urgency.", each =>
            (each.Status.Problems ?? []).DistinctBy(problem => problem.Reason)
                .Select(problem => Sample(each, 1, ("reason", problem.Reason), ("urgency", problem.Urgency ?? ""))));
        Observe(meter, "kvcluster_degraded", "1 while the cluster is degraded, by reason.", each =>
            ConditionsOf(each).Where(condition => condition is { Type: ConditionTypes.Degraded, Status: "True" })
                .Select(condition => Sample(each, 1, ("reason", condition.Reason))));
        Observe(meter, "kvcluster_unavailable", "1 while the cluster has no quorum, by reason.", each =>
            ConditionsOf(each)
                .Where(condition => condition is { Type: ConditionTypes.Available, Status: "False" })
                .Where(condition => condition.Reason is not (Conditions.Hibernated or Conditions.Standby))
                .Select(condition => Sample(each, 1, ("reason", condition.Reason))));
        Observe(
            meter, "kvcluster_quorum_at_risk",
            "1 while the loss of one node or zone would cost the quorum, by reason.", each =>
                ConditionsOf(each)
                    .Where(condition => condition is { Type: FaultTolerance.ConditionType, Status: "False" })
                    .Select(condition => Sample(each, 1, ("reason", condition.Reason))));
        Observe(meter, "kvcluster_members_wanted", "Desired number of voters (spec.replicas).", each =>
            [Sample(each, each.Spec.Replicas)]);
        Observe(meter, "kvcluster_members", "Number of members that have joined or are joining.", each =>
            [Sample(each, each.Status.Replicas ?? 0)]);
        Observe(meter, "kvcluster_members_healthy", "Number of healthy members.", each =>
            [Sample(each, MembersOf(each).Count(member => member.Healthy == true))]);
        Observe(meter, "kvcluster_nodes", "Number of Kubernetes nodes that members run on.", each =>
            [Sample(each, CountDistinct(MembersOf(each).Select(member => member.Node)))]);
        Observe(meter, "kvcluster_zones", "Number of known zones that members run in.", each =>
            [Sample(each, CountDistinct(MembersOf(each).Select(member => member.Zone)))]);
        Observe(
            meter, "kvcluster_certificates_expire_timestamp_seconds",
            "Unix time of the earliest certificate expiry. Absent if the cluster has no certificates.", each =>
                each.Status.CertificatesExpireAt is { } end ? [Sample(each, Seconds(end))] : []);
        ObserveBackups(meter);
        ObserveArchives(meter);
        ObserveStandbys(meter);
    }

    /// <summary>Registers the gauges for standbys. They show how current a standby is, and when its data last matched
    /// the source's.</summary>
    private void ObserveStandbys(Meter meter)
    {
        void ObserveTime(string name, string text, Func<KvStandbyStatus, DateTime?> read) =>
            Observe(meter, name, text, cluster =>
            {
                // A cluster that has an ID has formed, and so is no longer a standby.
                if (cluster.Status is not { ClusterId: null, Standby: { } standby })
                    return [];
                return read(standby) is { } time ? [Sample(cluster, Seconds(time))] : [];
            });
        ObserveTime(
            "kvcluster_standby_as_of_timestamp_seconds",
            "Unix time up to which a standby has its source's writes.",
            standby => standby.AsOf);
        ObserveTime(
            "kvcluster_standby_verified_timestamp_seconds",
            "Unix time at which a standby last had its source's hash.",
            standby => standby.VerifiedAt);
        Observe(meter, "kvcluster_standby_following", "1 if a standby keeps up, otherwise 0, by reason.", each =>
            ConditionsOf(each).Where(condition => condition.Type == ConditionTypes.Following)
                .Select(condition => Sample(each, condition.Status == "True" ? 1 : 0, ("reason", condition.Reason))));
    }

    /// <summary>Registers the gauges for each cluster's archive. They show the span of time that can be restored, the
    /// last gap, and the result of the periodic trial restore.</summary>
    private void ObserveArchives(Meter meter)
    {
        void ObserveTime(string name, string text, Func<KvArchiveStatus, DateTime?> read) => Observe(
            meter, name, text, each =>
                each.Status.Archive is { } archive && read(archive) is { } time ? [Sample(each, Seconds(time))] : []);
        ObserveTime(
            "kvcluster_archive_from_timestamp_seconds",
            "Unix time from which the archive's current timeline can be restored.",
            archive => archive.From);
        ObserveTime(
            "kvcluster_archive_until_timestamp_seconds",
            "Unix time until which the archive can be restored.",
            archive => archive.Until);
        ObserveTime(
            "kvcluster_archive_gap_timestamp_seconds",
            "Unix time at which archiving went on after the last gap. Absent if there was none.",
            archive => archive.GapEndedAt);
        ObserveTime(
            "kvcluster_archive_verified_timestamp_seconds",
            "Unix time at which a restore of the archive last had the cluster's hash.",
            archive => archive.VerifiedAt);
        Observe(
            meter, "kvcluster_archive_unverified", "1 while the last trial restore has failed, by reason.", each =>
                ConditionsOf(each)
                    .Where(condition => condition is { Type: ArchiveJobs.ConditionType, Status: "False" })
                    .Select(condition => Sample(each, 1, ("reason", condition.Reason))));
    }

    /// <summary>Registers the gauges that show whether each cluster's snapshots succeed, for alerts about missing
    /// backups.</summary>
    private void ObserveBackups(Meter meter)
    {
        Observe(
            meter, "kvcluster_backup_missing",
            "1 while the snapshot schedule has no recent successful snapshot, by reason.", each =>
                ConditionsOf(each)
                    .Where(condition => condition is { Type: SchedulePlan.ConditionType, Status: "False" })
                    .Select(condition => Sample(each, 1, ("reason", condition.Reason))));
        Observe(
            meter, "kvcluster_last_snapshot_timestamp_seconds",
            "Unix time of the last successful snapshot, scheduled or manual. Absent if there is none.", each =>
                LastSuccess(each) is { } last ? [Sample(each, Seconds(last))] : []);
        Observe(
            meter, "kvcluster_snapshots_failed",
            "Number of existing KvSnapshots that failed after the last successful one.", each =>
            {
                DateTime last = LastSuccess(each) ?? DateTime.MinValue;
                return [Sample(each, SnapshotTimesOf(each, SnapshotReport.Failed).Count(failed => failed > last))];
            });
    }

    /// <summary>Returns the time of the cluster's latest successful snapshot, or null if there is none. The schedule's
    /// status is consulted too, because it remembers a success after the KvSnapshot has been deleted.</summary>
    private DateTime? LastSuccess(V1KvCluster cluster) =>
        SnapshotTimesOf(cluster, SnapshotReport.Done).Append(cluster.Status.Snapshots?.LastSuccess).Max();

    /// <summary>Returns the completion times of the cluster's snapshots that are in the given phase. A snapshot whose
    /// hash could not be compared with a member's hash counts as failed, so that the alerts fire.</summary>
    private IEnumerable<DateTime?> SnapshotTimesOf(V1KvCluster cluster, string phase) => _snapshots(cluster)
        .Where(snapshot =>
            (SnapshotReport.IsUnconfirmed(snapshot) ? SnapshotReport.Failed : snapshot.Status?.Phase) == phase)
        .Select(snapshot => (DateTime?)SnapshotReport.TimeOf(snapshot));

    private static double Seconds(DateTime time) => (time.ToUniversalTime() - DateTime.UnixEpoch).TotalSeconds;

    /// <summary>Creates a gauge whose measurements are read from every cluster each time the metrics are
    /// collected.</summary>
    private void Observe(
        Meter meter, string name, string text, Func<V1KvCluster, IEnumerable<Measurement<double>>> read) =>
        meter.CreateObservableGauge(name, () => _clusters().SelectMany(read), description: text);

    /// <summary>Builds a measurement that is labelled with the cluster's namespace and name, and with the given
    /// labels.</summary>
    private static Measurement<double> Sample(
        V1KvCluster cluster, double value, params (string Name, string Text)[] labels) =>
        new(
            value,
            [
                KeyValuePair.Create<string, object?>("namespace", cluster.Namespace()),
                KeyValuePair.Create<string, object?>("kvcluster", cluster.Name()),
                .. labels.Select(label => KeyValuePair.Create<string, object?>(label.Name, label.Text)),
            ]);

    private static IEnumerable<V1Condition> ConditionsOf(V1KvCluster cluster) => cluster.Status.Conditions ?? [];

    private static IEnumerable<KvMemberStatus> MembersOf(V1KvCluster cluster) => cluster.Status.Members ?? [];

    private static bool IsTrue(V1KvCluster cluster, string type) =>
        ConditionsOf(cluster).Any(condition => condition.Type == type && condition.Status == "True");

    private static int CountDistinct(IEnumerable<string?> places) =>
        places.Where(place => !string.IsNullOrEmpty(place)).Distinct(StringComparer.Ordinal).Count();
}
