using k8s.Models;
using Kv.Kubernetes.Metrics;
using Kv.Operator.Api;
using Kv.Operator.Hosting;
using Kv.Testing;

namespace Kv.Operator.Tests.Hosting;

[Quick]
public sealed class ClusterMetricsTests
{
    [Fact]
    public void Cluster_metrics_reflect_the_status()
    {
        using var metrics = new RuntimeMetrics();
        List<V1KvCluster> clusters = [Demo()];
        _ = new ClusterMetrics(metrics.Meter, () => clusters, _ => []);

        string text = metrics.Exporter.Write();

        foreach (string line in new[]
        {
            """kvcluster_info{kvcluster="demo",namespace="data",version="3.7.1"} 1""",
            """kvcluster_ready{kvcluster="demo",namespace="data"} 0""",
            """kvcluster_condition{kvcluster="demo",namespace="data",type="Available"} 1""",
            """kvcluster_condition{kvcluster="demo",namespace="data",type="Ready"} 0""",
            """kvcluster_degraded{kvcluster="demo",namespace="data",reason="MemberDown"} 1""",
            """kvcluster_members_wanted{kvcluster="demo",namespace="data"} 5""",
            """kvcluster_members{kvcluster="demo",namespace="data"} 3""",
            """kvcluster_members_healthy{kvcluster="demo",namespace="data"} 2""",
            """kvcluster_nodes{kvcluster="demo",namespace="data"} 2""",
            """kvcluster_zones{kvcluster="demo",namespace="data"} 1""",
            """kvcluster_certificates_expire_timestamp_seconds{kvcluster="demo",namespace="data"} 1767225600""",
        })
        {
            Assert.Contains(line + "\n", text, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_standby_shows_its_delay_and_its_state_and_is_no_outage()
    {
        using var metrics = new RuntimeMetrics();
        V1KvCluster cluster = Demo();
        cluster.Status = new KvClusterStatus
        {
            Standby = new() { AsOf = DateTime.UnixEpoch.AddSeconds(2), VerifiedAt = DateTime.UnixEpoch.AddSeconds(1) },
            Conditions =
            [
                new() { Type = "Available", Status = "False", Reason = "Standby" },
                new() { Type = "Following", Status = "True", Reason = "SourceIdle" },
            ],
        };
        _ = new ClusterMetrics(metrics.Meter, () => [cluster], _ => []);

        string text = metrics.Exporter.Write();

        Assert.Matches("kvcluster_standby_as_of_timestamp_seconds{.*} 2\n", text);
        Assert.Matches("kvcluster_standby_verified_timestamp_seconds{.*} 1\n", text);
        Assert.Matches("kvcluster_standby_following{.*SourceIdle.*} 1\n", text);
        Assert.DoesNotContain("kvcluster_unavailable{", text, StringComparison.Ordinal);
    }

    [Fact]
    public void An_archive_shows_its_window_its_gap_and_its_trial_restore()
    {
        using var metrics = new RuntimeMetrics();
        V1KvCluster cluster = Demo();
        static DateTime At(int seconds) => DateTime.UnixEpoch.AddSeconds(seconds);
        cluster.Status.Archive = new() { From = At(1), Until = At(2), GapEndedAt = At(3), VerifiedAt = At(4) };
        cluster.Status.Conditions!.Add(new() { Type = "ArchiveVerified", Status = "False", Reason = "JobFailed" });
        _ = new ClusterMetrics(metrics.Meter, () => [cluster], _ => []);

        string[] lines = metrics.Exporter.Write().Split('\n');

        Assert.Equal(
            [
                """kvcluster_archive_from_timestamp_seconds{kvcluster="demo",namespace="data"} 1""",
                """kvcluster_archive_gap_timestamp_seconds{kvcluster="demo",namespace="data"} 3""",
                """kvcluster_archive_until_timestamp_seconds{kvcluster="demo",namespace="data"} 2""",
                """kvcluster_archive_unverified{kvcluster="demo",namespace="data",reason="JobFailed"} 1""",
                """kvcluster_archive_verified_timestamp_seconds{kvcluster="demo",namespace="data"} 4""",
            ],
            lines.Where(line => line.StartsWith("kvcluster_archive", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal));
    }

    [Fact]
    public void Series_of_deleted_clusters_and_past_reasons_are_removed()
    {
        using var metrics = new RuntimeMetrics();
        List<V1KvCluster> clusters = [Demo()];
        _ = new ClusterMetrics(metrics.Meter, () => clusters, _ => []);
        metrics.Exporter.Write();

        clusters[0].Status.Conditions!.Single(each => each.Type == "Degraded").Status = "False";
        string well = metrics.Exporter.Write();
        clusters.Clear();
        string gone = metrics.Exporter.Write();

        Assert.DoesNotContain("kvcluster_degraded{", well, StringComparison.Ordinal);
        Assert.Contains("kvcluster_ready{", well, StringComparison.Ordinal);
        Assert.DoesNotContain("\nkvcluster_", gone, StringComparison.Ordinal);
    }

    /// <summary>The reason label distinguishes a cluster that is still forming from an outage.</summary>
    [Fact]
    public void A_cluster_without_quorum_is_reported_with_the_reason()
    {
        using var metrics = new RuntimeMetrics();
        V1KvCluster demo = Demo();
        _ = new ClusterMetrics(metrics.Meter, () => [demo], _ => []);
        string well = metrics.Exporter.Write();

        V1Condition available = demo.Status.Conditions!.Single(each => each.Type == "Available");
        (available.Status, available.Reason) = ("False", "Forming");

        Assert.DoesNotContain("kvcluster_unavailable{", well, StringComparison.Ordinal);
        Assert.Contains(
            """kvcluster_unavailable{kvcluster="demo",namespace="data",reason="Forming"} 1""" + "\n",
            metrics.Exporter.Write(), StringComparison.Ordinal);
    }

    [Fact]
    public void Missing_or_failed_backups_are_reported_until_one_succeeds()
    {
        using var metrics = new RuntimeMetrics();
        V1KvCluster demo = Demo();
        demo.Status.Conditions!.Add(
            new V1Condition { Type = "BackupReady", Status = "False", Reason = "TooOld" });
        demo.Status.Snapshots = new KvScheduleStatus { LastSuccess = At(1) };
        List<V1KvSnapshot> snapshots =
        [
            Snapshot("demo", "Failed", At(0)), Snapshot("demo", "Failed", At(2)), Snapshot("demo", "Failed", At(3)),
            Snapshot("other", "Failed", At(3)), Snapshot("demo", "Running", null),
        ];
        (snapshots[2].Status.Phase, snapshots[2].Status.Verified) = ("Done", false); // unconfirmed
        _ = new ClusterMetrics(metrics.Meter, () => [demo], cluster => snapshots.Where(each =>
            each.Spec.Cluster == cluster.Name() && each.Namespace() == cluster.Namespace()));

        string bad = metrics.Exporter.Write();
        snapshots.Add(Snapshot("demo", "Done", At(4)));
        (demo.Status.Conditions[^1].Status, demo.Status.Conditions[^1].Reason) = ("Unknown", "Suspended");
        string good = metrics.Exporter.Write();

        const string Labels = """{kvcluster="demo",namespace="data"}""";
        Assert.Contains(
            """kvcluster_backup_missing{kvcluster="demo",namespace="data",reason="TooOld"} 1""" + "\n",
            bad, StringComparison.Ordinal);
        Assert.Contains(
            $"kvcluster_last_snapshot_timestamp_seconds{Labels} 1767229200\n", bad, StringComparison.Ordinal);
        Assert.Contains($"kvcluster_snapshots_failed{Labels} 2\n", bad, StringComparison.Ordinal);
        Assert.DoesNotContain("kvcluster_backup_missing{", good, StringComparison.Ordinal);
        Assert.Contains(
            $"kvcluster_last_snapshot_timestamp_seconds{Labels} 1767240000\n", good, StringComparison.Ordinal);
        Assert.Contains($"kvcluster_snapshots_failed{Labels} 0\n", good, StringComparison.Ordinal);
    }

    /// <summary>Hours after the beginning of 2026.</summary>
    private static DateTime At(int hours) => new(2026, 1, 1, hours, 0, 0, DateTimeKind.Utc);

    private static V1KvSnapshot Snapshot(string cluster, string phase, DateTime? completed) => new()
    {
        Metadata = new V1ObjectMeta { Name = "s", NamespaceProperty = "data" },
        Spec = new KvSnapshotSpec { Cluster = cluster },
        Status = new KvSnapshotStatus { Phase = phase, CompletedAt = completed },
    };

    private static V1KvCluster Demo() => new()
    {
        Metadata = new V1ObjectMeta { Name = "demo", NamespaceProperty = "data" },
        Spec = new KvClusterSpec { Replicas = 5 },
        Status = new KvClusterStatus
        {
            Version = "3.7.1",
            Replicas = 3,
            CertificatesExpireAt = new DateTime(2026, 1, 1, 0, 0, 0, DateTimeKind.Utc),
            Members =
            [
                new KvMemberStatus { Name = "demo-0", Healthy = true, Node = "a", Zone = "z" },
                new KvMemberStatus { Name = "demo-1", Healthy = true, Node = "b", Zone = "z" },
                new KvMemberStatus { Name = "demo-2", Healthy = false, Node = "b" },
            ],
            Conditions =
            [
                new V1Condition { Type = "Available", Status = "True", Reason = "QuorumServes" },
                new V1Condition { Type = "Ready", Status = "False", Reason = "Repairing" },
                new V1Condition { Type = "Degraded", Status = "True", Reason = "MemberDown" },
            ],
        },
    };
}
