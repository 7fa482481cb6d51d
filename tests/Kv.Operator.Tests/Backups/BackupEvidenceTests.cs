using k8s.Models;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Backups.Schedules;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Backups;

/// <summary>The backup conditions follow changes of keys, buckets and Secrets, and failures are retried.</summary>
[Quick]
public sealed class BackupEvidenceTests : IAsyncLifetime
{
    private static readonly TimeSpan Day = TimeSpan.FromDays(1);

    private readonly BackupWorld _world = new();

    private SnapshotHarness Site => _world.Site;

    private (string?, string?) Reasons => (_world.ReasonOf("BackupReady"), _world.ReasonOf("ArchiveVerified"));

    [Fact]
    public async Task A_rotation_gets_a_snapshot_and_a_trial_and_shows_until_when_the_old_key_is_needed()
    {
        DateTime today = _world.Now.Date;
        _world.Hold(0, 1);
        _world.EncryptFor(1);
        await _world.StepAsync(1);
        Assert.Equal(("SettingsChanged", "SettingsChanged"), Reasons);
        await _world.StepAsync();

        Assert.Equal((("Recent", "HashMatches"), 2, 2), (Reasons, CountOf("take"), CountOf("verify")));
        KvOldKeyStatus old = Assert.Single(_world.Status.Snapshots!.OldKeys!);
        Assert.Equal((BackupWorld.Keys[0].Public, today.AddDays(2)), (old.Recipient, old.NeededUntil));
        Assert.Equal(today.AddDays(7), Assert.Single(_world.Status.Archive!.OldKeys!).NeededUntil?.Date);
        await _world.StepAsync(after: Day);
        Assert.Equal(old.NeededUntil, Assert.Single(_world.Status.Snapshots.OldKeys!).NeededUntil);
        await _world.StepAsync(after: Day);
        Assert.Null(_world.Status.Snapshots.OldKeys);
    }

    [Fact]
    public async Task A_key_that_is_removed_too_early_is_reported_and_shortens_the_window()
    {
        DateTime changed = _world.Now;
        _world.Hold(1);
        _world.EncryptFor(1);
        await _world.StepAsync();

        Assert.Equal(("Recent", "HashMatches"), Reasons);
        Assert.True(Assert.Single(_world.Status.Snapshots!.OldKeys!).Missing);
        Assert.True(_world.Status.Archive!.From > changed);
    }

    [Fact]
    public async Task Snapshots_for_a_wrong_recipient_never_expire_the_last_readable_one()
    {
        _world.EncryptFor(1);
        for (int day = 0; day < 3; day++)
            await _world.StepAsync(after: Day);

        Assert.Equal(("IdentityMismatch", "IdentityMismatch"), Reasons);
        Assert.Null(await _world.TryRestoreAsync(_world.Good[0]));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Old_snapshots_are_restored_and_deleted_with_the_present_credentials(bool usesFinalizer)
    {
        if (!usesFinalizer)
            Site.StartWatching();
        V1KvSnapshot old = Site.Only;
        _world.Rename("new");
        Assert.Null(await _world.TryRestoreAsync(old));
        _world.SetPassword("access", "revoked");
        await _world.StepAsync();
        Assert.Null(await _world.TryRestoreAsync(old));

        Site.DeleteWithFile(old.Name());
        await _world.StepAsync();

        Assert.DoesNotContain(old.Status.Location!, Site.Kept.Keys);
    }

    [Fact]
    public async Task A_mistyped_new_password_does_not_displace_a_snapshots_own()
    {
        V1KvSnapshot old = Site.Only;
        _world.SetPassword("new", "mistyped");
        _world.Edit(spec => spec.Destination.S3!.CredentialsSecret = "new");
        await _world.StepAsync();

        Assert.Null(await _world.TryRestoreAsync(old));
    }

    [Fact]
    public async Task A_new_proxy_needs_new_evidence_and_its_correction_replaces_the_jobs_that_cannot_start()
    {
        void UseProxy(string secret) => Site.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Env =
            [new() { Name = "HTTPS_PROXY", ValueFrom = new() { SecretKeyRef = { Name = secret, Key = "url" } } }]);
        Site.CannotStart = pod => pod.Containers[0].Env.Any(each => each.ValueFrom?.SecretKeyRef?.Name == "typo");
        UseProxy("typo");
        await _world.StepAsync();
        Assert.Equal(("SettingsChanged", "Checking"), Reasons);
        foreach (string type in new[] { "BackupReady", "DestinationReady", "ArchiveVerified" })
            Assert.Contains("cannot start", Site.ConditionOf(type)!.Message, StringComparison.Ordinal);

        _world.Set("proxy", "url", "http://proxy");
        UseProxy("proxy");
        await _world.StepAsync();

        Assert.Equal(("Recent", "HashMatches"), Reasons);
    }

    [Fact]
    public async Task Other_resources_replace_a_job_that_cannot_start_with_its_own()
    {
        void Limit(string memory) => _world.Edit(spec => spec.Resources = Mistakes.Memory("64Mi", memory));
        Site.CannotStart = pod => pod.Containers[0].Resources?.Limits?["memory"].ToInt64() > 1L << 30;
        Limit("2Gi");
        await _world.StepAsync(after: Day);
        Assert.Contains(Site.Snapshots, snapshot => snapshot.Status.Phase == "Running");

        Limit("512Mi");
        await _world.StepAsync();

        Assert.All(Site.Snapshots, snapshot => Assert.Equal("Done", snapshot.Status.Phase));
    }

    [Fact]
    public async Task Credentials_never_go_to_another_endpoint()
    {
        _world.Rename("new");
        _world.Edit(spec => spec.Destination.S3!.Endpoint = "https://s3.example");

        Assert.Equal("The Secret access does not exist in this namespace.", await _world.TryRestoreAsync(Site.Only));
    }

    [Fact]
    public async Task A_failed_run_is_retried_ever_less_often_and_at_once_after_a_correction()
    {
        _world.SetPassword("access", "mistyped");
        await _world.StepAsync(after: Day);
        for (int minute = 0; minute < 10; minute++)
            await _world.StepAsync(4, TimeSpan.FromMinutes(1));
        Assert.Equal((4, "ChangeFailed"), (CountOf("take"), _world.ReasonOf("BackupReady")));

        _world.SetPassword("access", "bucket");
        await _world.StepAsync();

        Assert.Equal((("Recent", "HashMatches"), 2), (Reasons, _world.Good.Length));
    }

    [Fact]
    public async Task A_failed_run_has_the_access_tested_again_and_is_retried_when_that_passes()
    {
        Site.DoJobsFail = true;
        await _world.StepAsync(after: Day);
        for (int hour = 0; hour < 3; hour++)
            await _world.StepAsync(6, TimeSpan.FromHours(1));
        Assert.Equal("JobFailed", _world.ReasonOf("DestinationReady"));
        Assert.Equal("AccessLost", _world.ReasonOf("BackupReady"));

        Site.DoJobsFail = false;
        await _world.StepAsync(after: TimeSpan.FromMinutes(6));

        Assert.Equal(2, _world.Good.Length);
    }

    [Fact]
    public async Task Credentials_that_are_renewed_often_get_one_snapshot_between_two_runs()
    {
        for (int number = 0; number < 3; number++)
        {
            _world.SetPassword("access", $"bucket-{number}");
            await _world.StepAsync();
        }

        Assert.Equal((("Recent", "HashMatches"), 2, 4), (Reasons, CountOf("take"), CountOf("check")));
    }

    [Fact]
    public async Task A_claim_that_is_replaced_gets_a_new_snapshot()
    {
        using var site = new SnapshotHarness(
            new SnapshotScheduleSpec { Schedule = "0 * * * *", Destination = SnapshotHarness.ToClaim() });
        site.AddClaim();
        await site.HoursAsync(1);

        site.AddClaim();
        await site.StepAsync();

        Assert.Equal(2, site.Written.Count);
    }

    [Fact]
    public async Task Other_words_in_the_conditions_repeat_no_work()
    {
        using var site = new SnapshotHarness();
        site.AddSecret();
        site.Form("u-1");
        site.Schedule(keepLast: 2);
        site.Api.Change<V1KvCluster>("demo", cluster => cluster.Spec.Snapshots!.ImportExisting = true);
        await site.HoursAsync(1);
        site.Ran.Clear();
        site.Api.Change<V1KvSnapshot>(site.Only.Name(), snapshot => snapshot.Status.AccessHash = null);
        site.Api.Change<V1KvCluster>("demo", cluster =>
            cluster.Status.Conditions!.ToList().ForEach(each => each.Message = "Other words."));

        await site.StepAsync();

        Assert.Empty(site.Ran);
        Assert.Equal("Recent", site.ConditionOf("BackupReady")!.Reason);
    }

    [Theory]
    [InlineData("demo-20260131-0330-c118", false)]
    [InlineData("demo-20260131-0330-c118-copy", false)]
    [InlineData("demo-20260131-0330-c118-c1", true)]
    [InlineData("demo-20260131-0330-0a1b-r2-copy", true)]
    public void A_clusters_hash_never_makes_a_regular_run_look_like_an_extra_one(string name, bool isExtra) =>
        Assert.Equal(isExtra, SchedulePlan.IsExtraRun(new V1KvSnapshot { Metadata = new() { Name = name } }));

    [Fact]
    public void The_hash_of_a_Secret_cannot_be_computed_from_its_name_and_data()
    {
        string first = _world.Find("access")!.Fingerprint();
        Site.Api.Remove<V1Secret>("access");
        _world.SetPassword("access", "bucket");

        Assert.NotEqual(first, _world.Find("access")!.Fingerprint());
    }

    public async ValueTask InitializeAsync()
    {
        WatchedDeletions.Define(Site.Api);
        Site.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        await _world.StepAsync();
    }

    public ValueTask DisposeAsync()
    {
        _world.Dispose();
        return ValueTask.CompletedTask;
    }

    private static string CommandOf(V1Job job) => job.Spec.Template.Spec!.Containers![0].Args![1];

    private int CountOf(string command) => Site.Ran.Count(job => CommandOf(job) == command);
}
