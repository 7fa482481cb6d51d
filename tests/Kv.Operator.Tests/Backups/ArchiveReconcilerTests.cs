using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Backups;

/// <summary>Tests the archiver's pod, the archive's status, and restores from it, against simulated pods and Jobs.
/// </summary>
[Quick]
public sealed class ArchiveReconcilerTests
{
    [Fact]
    public async Task An_archive_gets_one_pod_a_window_and_a_daily_trial_and_turning_it_off_leaves_nothing()
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        V1Pod pod = Assert.Single(site.Archivers);
        Assert.Contains("--to=s3://b/default/demo.archive/", pod.Spec.Containers![0].Args!.Select(WithBucketB));
        Assert.Equal(("True", "True"), (site.Ready.Status, site.Verified?.Status));
        Assert.Equal(40, site.Status.UntilRevision);

        await site.StepAsync(TimeSpan.FromHours(23));
        Assert.Single(site.World.Ran);
        await site.StepAsync(TimeSpan.FromHours(2));
        Assert.Equal((2, pod.Name()), (site.World.Ran.Count, Assert.Single(site.Archivers).Name()));

        site.Change(cluster => cluster.Spec.Archive = null);
        await site.StepAsync();
        Assert.Empty(site.Archivers);
        Assert.Null(site.World.Cluster.Status.Archive);
        Assert.Empty(site.World.Cluster.Status.Conditions!);
    }

    [Fact]
    public async Task Turning_the_trials_off_ends_a_running_trial()
    {
        using var site = new Site(new SnapshotHarness { AreJobsStuck = true });
        await site.StepAsync();
        Assert.Equal(site.Status.TrialJob, Assert.Single(site.World.Api.All<V1Job>()).Name());

        site.Change(cluster => cluster.Spec.Archive!.VerifyEvery = "never");
        await site.StepAsync();

        Assert.Empty(site.World.Api.All<V1Job>());
        Assert.Null(site.Status.TrialJob);
    }

    [Theory]
    [InlineData("none", "5376Mi/")]
    [InlineData("5376Mi/", "5376Mi/5376Mi")] // A LimitRange has a lower default limit.
    [InlineData("5376Mi/ 5376Mi/5376Mi", "/")] // A ResourceQuota has no room.
    public async Task A_trial_restore_gets_scratch_space_and_time_for_its_database(string refused, string admitted)
    {
        using var site = new Site(new SnapshotHarness());
        site.Change(cluster => cluster.Status.Members![0].DbSize = 4L << 30);
        site.World.Api.Forbids = made => made is V1Pod pod && refused.Split(' ').Contains(Of(pod.Spec)) ? "no" : null;

        await site.StepAsync();

        V1JobSpec trial = Assert.Single(site.World.Ran).Spec;
        Assert.Equal(admitted, Of(trial.Template.Spec));
        Assert.InRange(trial.ActiveDeadlineSeconds ?? 0, (13 * 3600) + 4096, 3600 + (7 * 86_400));

        static string Of(V1PodSpec pod) => string.Join(
            '/',
            new[] { pod.Containers[0].Resources.Requests, pod.Containers[0].Resources.Limits }
                .Select(amounts => amounts?.FirstOrDefault(each => each.Key == "ephemeral-storage").Value));
    }

    [Theory]
    [InlineData(false, "Insufficient cpu", 2L << 30)]
    [InlineData(false, "Insufficient ephemeral-storage", null)]
    [InlineData(true, "Insufficient ephemeral-storage", null)]
    public async Task The_archiver_requests_scratch_space_if_it_can_get_it(bool isRefused, string lack, long? bytes)
    {
        using var site = new Site(new SnapshotHarness());
        site.Change(cluster => (cluster.Spec.Storage.Size, cluster.Spec.Storage.Quota) = ("20Gi", "8Gi"));
        site.World.Api.Forbids = made => isRefused && made is V1Pod pod && ScratchOf(pod) > 0 ? "no" : null;
        await site.StepAsync();
        V1Pod first = Assert.Single(site.Archivers);

        site.World.Api.Change<V1Pod>(first.Name(), pod =>
            pod.Status.Conditions = [new() { Type = "PodScheduled", Status = "False", Message = lack }]);
        await site.StepAsync();

        V1Pod last = Assert.Single(site.Archivers);
        Assert.Equal(bytes, ScratchOf(last));
        Assert.Equal(ScratchOf(first) == bytes, first.Uid() == last.Uid());

        static long? ScratchOf(V1Pod pod) =>
            pod.Spec.Containers[0].Resources.Requests.ToDictionary().GetValueOrDefault("ephemeral-storage")?.ToInt64();
    }

    [Fact]
    public async Task An_archiver_that_falls_behind_and_a_gap_are_reported()
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        DateTime stuck = site.Now;

        site.Report = report => report with { Until = stuck, Problem = "the bucket is full" };
        await site.StepAsync(TimeSpan.FromMinutes(1));
        Assert.Equal("True", site.Ready.Status);
        await site.StepAsync(TimeSpan.FromMinutes(2));
        Assert.Equal("Behind", site.Ready.Reason);
        Assert.Contains("the bucket is full", site.Ready.Message, Ordinal);

        site.Report = report => report with { Timeline = 2, GapEnded = stuck };
        await site.StepAsync();
        Assert.Equal(("True", stuck), (site.Ready.Status, site.Status.GapEndedAt));
        Assert.Single(site.World.Events, line => line.Contains("ArchiveGap", Ordinal));
    }

    [Theory]
    [InlineData(7, 0)]
    [InlineData(1, 1)]
    public async Task A_later_beginning_is_reported_unless_retention_explains_it(int daysLeft, int warnings)
    {
        using var site = new Site(new SnapshotHarness());
        DateTime start = site.Now;
        site.Report = report => report with { From = start.AddDays(-8) };
        await site.StepAsync();

        site.Report = report => report with { From = start.AddDays(-daysLeft) };
        await site.StepAsync();

        Assert.Equal(warnings, site.World.Events.Count(line => line.Contains("now begins at", Ordinal)));
    }

    [Fact]
    public async Task A_wrong_clock_and_a_lost_file_are_reported_and_leave_nothing_behind()
    {
        using var site = new Site(new SnapshotHarness());
        site.Report = report => report with { Until = site.Now.AddYears(1) };
        await site.StepAsync();
        Assert.Equal(("False", "ClocksDiffer"), (site.Ready.Status, site.Ready.Reason));

        site.Report = report => report with { ClockProblem = "the archiver is 5s behind it" };
        await site.StepAsync();
        Assert.Contains("5s behind", site.Ready.Message, Ordinal);
        Assert.True(site.Status.Until <= site.Now);

        site.Report = report => report with { From = null, UpkeepProblem = "a file is lost" };
        await site.StepAsync();
        Assert.Equal(("UpkeepFailing", null), (site.Ready.Reason, site.Status.From));
    }

    [Theory]
    [InlineData("Hold", "has a hold on gs://b/one.json")]
    [InlineData("LongLock", "still locks gs://b/one.json")]
    [InlineData("DamagedBase", "gs://b/one.json is damaged")]
    [InlineData("OfALaterRelease", "Read the log")]
    public async Task A_stalled_retention_is_reported_once_and_the_archive_stays_ready(string cause, string advice)
    {
        using var site = new Site(new SnapshotHarness());
        string json = $$$"""{"retentionStall":{"cause":"{{{cause}}}","file":"gs://b/one.json"}}""";
        RetentionStall? stall = Kv.Operator.Resources.Jobs.JobResult.Parse<ArchiverReport>(json)!.RetentionStall;
        site.Report = report => report with { RetentionStall = stall };
        await site.StepAsync();
        await site.StepAsync(TimeSpan.FromMinutes(1));

        Assert.Equal(("True", "RetentionStalled"), (site.Ready.Status, site.Ready.Reason));
        Assert.Contains(advice, site.Ready.Message, Ordinal);
        Assert.Equal("True", site.Verified?.Status);
        Assert.Single(site.World.Events, each => each.StartsWith("RetentionStalled ", Ordinal));

        site.Report = report => report;
        await site.StepAsync();
        Assert.Equal(("True", "Archiving"), (site.Ready.Status, site.Ready.Reason));
    }

    [Fact]
    public async Task A_failed_trial_is_reported_and_repeated_after_an_hour()
    {
        using var site = new Site(new SnapshotHarness { DoJobsFail = true });
        await site.StepAsync();
        await site.StepAsync(TimeSpan.FromMinutes(50));
        Assert.Contains("the disk is on fire", site.Verified?.Message, Ordinal);
        Assert.Single(site.World.Ran);

        site.World.DoJobsFail = false;
        await site.StepAsync(TimeSpan.FromMinutes(11));

        Assert.Equal("True", site.Verified?.Status);
    }

    [Fact]
    public async Task A_new_bucket_key_replaces_the_pod_and_a_deleted_one_does_not()
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        string first = site.Archivers[0].Name();

        site.World.Api.Change<V1Secret>("access", secret => secret.Data!["secretAccessKey"] = [3]);
        await site.StepAsync();
        string second = Assert.Single(site.Archivers).Name();
        site.World.Api.Remove<V1Secret>("access");
        await site.StepAsync();

        Assert.NotEqual(first, second);
        Assert.Equal(second, Assert.Single(site.Archivers).Name());
    }

    [Fact]
    public async Task A_pod_on_a_silent_node_is_replaced()
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        string old = site.Archivers[0].Name();
        site.World.Api.Change<V1Pod>(old, pod =>
        {
            pod.Status.ContainerStatuses =
                [new() { Name = "archiver", Ready = true, State = new() { Running = new() } }];
            pod.Status.Conditions = [new() { Type = "Ready", Status = "False", LastTransitionTime = site.Now }];
        });

        await site.StepAsync(TimeSpan.FromMinutes(1));

        Assert.NotEqual(old, Assert.Single(site.Archivers).Name());
    }

    [Fact]
    public async Task Earlier_timelines_are_shown_and_the_destination_defaults_to_that_of_the_snapshots()
    {
        using var site = new Site(new SnapshotHarness());
        site.World.Schedule(keepLast: 1);
        site.Change(cluster => cluster.Spec.Archive!.Destination = null);
        site.Report = report => report with
        {
            Timeline = 2,
            Timelines = [new() { Timeline = 1, UntilRevision = 9 }, new() { Timeline = 2 }],
        };
        await site.StepAsync();

        Assert.Contains("--to=s3://bucket/default/demo.archive/", site.Archivers[0].Spec.Containers![0].Args!);
        Assert.Equal(9, Assert.Single(site.Status.EarlierTimelines!).UntilRevision);
    }

    [Theory]
    [InlineData(40, 40L)]
    [InlineData(41, null)]
    public async Task A_range_within_one_second_has_no_start(long reported, long? shown)
    {
        using var site = new Site(new SnapshotHarness());
        (DateTime from, DateTime until) = (site.Now.AddSeconds(-0.8), site.Now.AddSeconds(-0.2));
        site.Report = report => report with
        {
            From = from,
            FromRevision = reported,
            Until = until,
            Timelines = [new() { From = from, FromRevision = reported, Until = until, UntilRevision = 40 }],
        };

        await site.StepAsync();

        KvTimelineStatus earlier = Assert.Single(site.Status.EarlierTimelines!);
        Assert.Equal((null, shown), (site.Status.From, site.Status.FromRevision));
        Assert.Equal((null, shown), (earlier.From, earlier.FromRevision));
        Assert.Equal("True", site.Ready.Status);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(5)]
    public async Task A_start_that_moves_past_the_stored_end_takes_the_end_along_and_is_reported(int seconds)
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        DateTime from = site.Now.AddSeconds(10 - seconds);
        site.Report = report => report with { From = from, FromRevision = 50, UntilRevision = 60 };
        site.Reconciled = () => Assert.False(site.Status.From > site.Status.Until);

        await site.StepAsync(TimeSpan.FromSeconds(10));

        Assert.Equal((site.Now, 60), (site.Status.Until, site.Status.UntilRevision));
        Assert.Single(site.World.Events, each => each.StartsWith("ArchiveGap ", Ordinal));
    }

    [Fact]
    public async Task A_start_that_moves_past_the_last_mark_is_reported_once()
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        DateTime from = site.Now;

        site.Report = report => report with { From = from, FromRevision = 50, Until = from };
        await site.StepAsync();
        Assert.Null(site.Status.FromRevision);
        site.Report = report => report with { From = from, FromRevision = 50, UntilRevision = 60 };
        await site.StepAsync(TimeSpan.FromSeconds(10));

        Assert.Equal(50, site.Status.FromRevision);
        Assert.Single(site.World.Events, each => each.StartsWith("ArchiveGap ", Ordinal));
    }

    [Fact]
    public async Task A_trial_that_a_recovery_has_overtaken_does_not_count()
    {
        using var site = new Site(new SnapshotHarness { AreJobsStuck = true });
        await site.StepAsync();
        site.Change(cluster => cluster.Status.Recovery = new KvRecoveryStatus { Number = 1 });
        (site.World.AreJobsStuck, site.World.DoJobsFail) = (false, true);
        await site.StepAsync();

        site.World.DoJobsFail = false;
        site.Change(cluster => (cluster.Status.Recovery, cluster.Status.LastRecovery) = (null, new() { Number = 1 }));
        await site.StepAsync();

        Assert.Equal("True", site.Verified?.Status);
    }

    [Theory]
    [InlineData(SnapshotSource.DefaultBump)]
    [InlineData(0)] // Without the flag, kv-node would raise the revision.
    public async Task A_new_cluster_restores_a_moment_of_another_ones_archive(long bump)
    {
        using var harness = new Harness(1);
        using var backups = new SnapshotHarness(harness);
        backups.AddSecret();
        var moment =
            new ArchiveMoment { Destination = SnapshotHarness.ToS3(), Cluster = "old", Time = "2026-01-01T00:00:00Z" };
        harness.Change(cluster =>
            cluster.Spec.Bootstrap = new() { FromSnapshot = new() { Archive = moment, BumpRevision = bump } });

        await harness.StepUntilAsync(() => harness.Api.All<V1Pod>().Count > 0);

        Assert.Contains($"--bump-revision={bump}", harness.Api.All<V1Pod>()[0].Spec.InitContainers![0].Args!);
        Assert.Equal(
            ["archive", "restore", "--from=s3://b/default/old.archive/", "--to-time=2026-01-01T00:00:00Z"],
            harness.Api.All<V1Pod>()[0].Spec.InitContainers![0].Args!.Take(4).Select(WithBucketB));
    }

    [Theory]
    [InlineData("same")]
    [InlineData("bucket")]
    [InlineData("endpoint")]
    public async Task An_earlier_archiver_advances_the_status_only_of_its_own_archive(string change)
    {
        using var site = new Site(new SnapshotHarness());
        await site.StepAsync();
        site.World.Api.Forbids = made => made is V1Pod ? "a policy forbids it" : null;
        site.Change(cluster =>
        {
            cluster.Spec.Archive!.IntervalSeconds = 5;
            if (change == "bucket")
                cluster.Spec.Archive.Destination!.S3!.Bucket = "other";
            if (change == "endpoint")
                cluster.Spec.Archive.Destination!.S3!.Endpoint = "https://other.example";
        });

        await site.StepAsync(TimeSpan.FromHours(1));

        Assert.Equal(("False", "NotAllowed"), (site.Ready.Status, site.Ready.Reason));
        Assert.Equal(change == "same" ? site.Now : null, site.Status.Until);
    }

    private static string WithBucketB(string flag) =>
        System.Text.RegularExpressions.Regex.Replace(flag, "s3://.*/default/", "s3://b/default/");

    private sealed class Site : IArchiverClient, IDisposable
    {
        private readonly ArchiveReconciler _reconciler;
        private readonly DateTime _began;

        public Site(SnapshotHarness world)
        {
            World = world;
            _began = Now.AddMinutes(-1);
            _reconciler = world.CreateArchiveReconciler(this);
            world.AddSecret();
            Change(cluster => cluster.Spec.Archive = new ArchiveSpec { Destination = SnapshotHarness.ToS3() });
        }

        public SnapshotHarness World { get; }

        public Func<ArchiverReport, ArchiverReport> Report { get; set; } = report => report;

        public Action? Reconciled { get; set; }

        public DateTime Now => World.Clock.GetUtcNow().UtcDateTime;

        public KvArchiveStatus Status => World.Cluster.Status.Archive!;

        public V1Condition Ready => World.ConditionOf("ArchiveReady")!;

        public V1Condition? Verified => World.ConditionOf("ArchiveVerified");

        public V1Pod[] Archivers =>
        [
            .. World.Api.All<V1Pod>()
                .Where(pod => pod.GetLabel(ArchiverPod.Label) is not null && pod.DeletionTimestamp() is null),
        ];

        public void Change(Action<V1KvCluster> change) => World.Api.Change("demo", change);

        public async Task StepAsync(TimeSpan after = default)
        {
            World.Clock.Advance(after);
            for (int step = 0; step < 6; step++)
            {
                await _reconciler.ReconcileAsync("default", "demo", CancellationToken.None);
                Reconciled?.Invoke();
                foreach (V1Pod pod in Archivers)
                    World.Api.Change<V1Pod>(pod.Name(), started => started.Status.PodIP = "10.0.0.1");
                World.RunJobs();
            }
        }

        public Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken) =>
            Task.FromResult<ArchiverReport?>(Report(new ArchiverReport
            {
                Timeline = 1,
                ClusterId = World.Cluster.Status.ClusterId,
                From = _began,
                Until = Now,
                UntilRevision = 40,
            }));

        public void Dispose() => World.Dispose();
    }
}
