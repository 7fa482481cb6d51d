using System.Text.Json;
using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Tests.Health;
using Kv.Plugin.Clusters;
using Kv.Testing;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The fields that sum up a status follow from the rest of it, whichever controller writes.</summary>
[Quick]
public sealed class HealthSummaryTests : IDisposable
{
    private readonly Harness _world = new();

    private KvClusterStatus Status => _world.Cluster!.Status;

    [Theory]
    [InlineData("BackupReady False TooOld", 0, "Today BackupMissing")]
    [InlineData("BackupReady False InvalidSchedule", 0, "Today InvalidSchedule")]
    [InlineData("BackupReady False NoneYet", 999, "None")]
    [InlineData("BackupReady Unknown Suspended", 999, "None")]
    [InlineData("BackupReady Unknown SettingsChanged", 60, "None")]
    [InlineData("BackupReady Unknown SettingsChanged", 999, "Soon BackupUnconfirmed")]
    [InlineData("DestinationReady False NotAllowed", 0, "Today DestinationUnusable")]
    [InlineData("DestinationReady False SecretIncomplete", 0, "Today SecretMissing")]
    [InlineData("CopyReady False NotCopied", 0, "Today CopyMissing")]
    [InlineData("ArchiveReady False Starting", 5, "None")]
    [InlineData("ArchiveReady False Starting", 20, "Today ArchiveFailing")]
    [InlineData("ArchiveReady True RetentionStalled", 0, "Soon RetentionStalled")]
    [InlineData("ArchiveReady True IdentityMismatch", 0, "Today BackupKeyMissing")]
    [InlineData("ArchiveVerified False JobFailed", 0, "Today TrialRestoreFailed")]
    [InlineData("SnapshotsImported False JobFailed", 0, "Soon ImportFailed")]
    [InlineData("SourceNotified False JobFailed", 0, "Today SourceNotNotified")]
    [InlineData("Following False Starting", 20, "Today NotFollowing")]
    [InlineData("Promotable False NotAllowed", 0, "Today NotPromotable")]
    [InlineData("ForeignBackups False NoneFound", 0, "None")]
    public async Task The_write_of_a_condition_also_updates_the_list(string condition, int minutes, string expected)
    {
        await _world.SettleAsync();
        await _world.RunAsync(minutes: 1);
        string[] words = condition.Split(' ');
        DateTime since = _world.Clock.GetUtcNow().UtcDateTime;

        await WriteAsync(status =>
        {
            status.Conditions!.Add(new()
            {
                Type = words[0],
                Status = words[1],
                Reason = words[2],
                Message = "Why.",
                LastTransitionTime = since,
            });
            status.ObservedAt = since.AddMinutes(minutes);
        });

        Assert.Equal(expected, string.Join(' ', [Status.Attention!, .. HealthViews.ReasonsOf(_world.Cluster!)]));
        Assert.Equal(HealthViews.ReasonsOf(_world.Cluster!), DiagnoseAsOfEarlierOperator());
        Assert.Equal("True", StoredConditions.Find(Status, "Ready")?.Status);
        Assert.False(_world.Cluster!.IsDegraded());

        await WriteAsync(status => status.Conditions!.RemoveAt(status.Conditions.Count - 1));

        Assert.Equal(("None", "The cluster is healthy and matches its spec."), (Status.Attention, Status.Message));
    }

    [Fact]
    public async Task A_quoted_text_cannot_control_the_readers_terminal()
    {
        await _world.SettleAsync();

        await WriteAsync(status => status.Auth = new() { Enabled = true, Message = "a\u001b[2Jb" });

        Assert.Equal(("UsersNotApplied: a [2Jb", "a [2Jb"), (Status.Message, Status.Problems![0].Message));
    }

    [Theory]
    [InlineData(null, "Now AuthenticationOff")]
    [InlineData(true, "Today UsersNotApplied")]
    public async Task An_obstacle_to_managing_users_is_listed(bool? isOn, string expected)
    {
        await _world.SettleAsync();
        _world.Change(cluster => cluster.Spec.Auth = new() { Enabled = true });

        await WriteAsync(status => status.Auth = new() { Enabled = isOn, Message = "The Secret nope does not exist." });

        Assert.Equal(expected, $"{Status.Attention} {Assert.Single(Status.Problems!).Reason}");
    }

    [Fact]
    public async Task A_lasting_problem_causes_no_further_write()
    {
        _world.Members.FullPrefixes = ["/tenant/"];
        await _world.SettleAsync();
        await WriteAsync(status =>
            status.Conditions!.Add(new() { Type = "CopyReady", Status = "False", Reason = "X" }));
        await _world.RunAsync(minutes: 2);
        string version = _world.Cluster!.ResourceVersion();

        _world.RestartOperator();
        await _world.RunAsync(minutes: 3);
        await WriteAsync(_ => { });

        Assert.Equal(version, _world.Cluster!.ResourceVersion());
        Assert.Equal(
            "PrefixFull: The prefix \"/tenant/\" has reached its quota, so new keys there are refused. " +
            "See status.problems for 1 more.",
            Status.Message);
        Assert.StartsWith("Run kubectl kv top demo -n default.", Status.Problems![0].Advice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_paused_cluster_without_a_quorum_says_that_it_is_down_and_how_to_resume()
    {
        await _world.SettleAsync();
        _world.Change(cluster => cluster.Spec.Paused = true);
        await _world.RunAsync(minutes: 1);

        _world.Api.Remove<V1Pod>("demo-0");
        _world.Api.Remove<V1Pod>("demo-1");
        await _world.RunAsync(minutes: 2);

        KvProblem worst = Status.Problems![0];
        Assert.Equal(("QuorumLost", "Too few voters are serving."), (worst.Reason, worst.Message));
        Assert.EndsWith("Set spec.paused to false.", worst.Advice, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_sole_member_without_a_backup_is_shown_but_is_no_problem()
    {
        _world.Change(cluster => cluster.Spec.Replicas = 1);

        await _world.SettleAsync();

        Assert.Equal(("None", "None", null), (Status.Attention, Status.Backup, Status.RestorableUntil));
        Assert.Contains(Diagnosis.NotesOn(ViewOf(_world.Cluster!)), note => note.Reason == "TooFewMembers");
    }

    [Fact]
    public async Task The_restorable_moment_follows_the_snapshots_of_this_cluster_only()
    {
        await _world.SettleAsync();
        new SnapshotHarness(_world).AddSnapshot(SnapshotHarness.ToS3());
        await _world.RunAsync(minutes: 1);
        DateTime? completed = _world.Api.All<V1KvSnapshot>()[0].Status.CompletedAt;
        Assert.Equal(("Snapshot", completed), (Status.Backup, Status.RestorableUntil));

        DateTime earlier = _world.Cluster!.CreationTimestamp()!.Value.AddHours(-1);
        _world.Api.Change<V1KvSnapshot>("one", snapshot => snapshot.Status.CompletedAt = earlier);
        await _world.StepAsync();

        Assert.Equal(("None", null), (Status.Backup, Status.RestorableUntil));
    }

    [Fact]
    public async Task The_restorable_moment_advances_in_the_archives_own_writes()
    {
        _world.Archive = new SimulatedArchive(_world);
        await _world.SettleAsync();
        await _world.RunAsync(minutes: 1);

        for (int step = 0; step < 40; step++)
        {
            await _world.StepAsync();
            Assert.Equal(("Archive", Status.Archive!.Until), (Status.Backup, Status.RestorableUntil));
        }
    }

    [Fact]
    public async Task An_invalid_spec_names_its_field_and_does_not_hide_a_lost_member()
    {
        await _world.SettleAsync();
        var affinity = JsonElement.Parse("""{ "nodeAffinity": "zone-a" }""");

        _world.Kubelet.LoseNodeOf("demo-1");
        _world.Change(cluster => cluster.Spec.Scheduling = new() { Affinity = affinity });
        await _world.RunAsync(minutes: 1);

        Assert.Equal(["MemberDown", "InvalidSpec"], HealthViews.ReasonsOf(_world.Cluster!));
        Assert.Contains("the field nodeAffinity has", Status.Problems![1].Message, StringComparison.Ordinal);
        Assert.DoesNotMatch(@"k8s\.Models|\$\.|BytePosition", KubernetesJson.Serialize(Status));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_file_that_cannot_be_deleted_is_listed_until_it_is_deleted(bool hasNoFinalizer)
    {
        using var world = new SnapshotHarness();
        WatchedDeletions.Define(world.Api);
        world.Api.Add(new V1Namespace { Metadata = new() { Name = "default" } });
        if (hasNoFinalizer)
            world.StartWatching();
        world.AddSecret();
        world.AddSnapshot(SnapshotHarness.ToS3(), SnapshotDeletion.Delete);
        await world.StepAsync();

        world.DoJobsFail = true;
        world.Delete("one");
        await world.StepAsync(30);
        Assessment? problem = world.FailedDeletions.Find(world.Cluster);
        Assert.Matches("^one: .*the disk is on fire", problem?.Message ?? string.Join('\n', world.Events));

        world.DoJobsFail = false;
        world.Clock.Advance(TimeSpan.FromMinutes(10));
        foreach (V1Job expired in world.Api.All<V1Job>().Where(_ => !hasNoFinalizer))
            world.Api.Remove<V1Job>(expired.Name());
        await world.StepAsync(30);

        Assert.Empty(world.Kept);
        Assert.Null(world.FailedDeletions.Find(world.Cluster));
    }

    public void Dispose() => _world.Dispose();

    private static ClusterView ViewOf(V1KvCluster cluster) => new(KubernetesJson.SerializeToNode(cluster));

    /// <summary>Returns what the plugin finds in the same status without the fields that sum it up.</summary>
    private IEnumerable<string> DiagnoseAsOfEarlierOperator()
    {
        V1KvCluster cluster = KubernetesJson.Clone(_world.Cluster!);
        (cluster.Status.Attention, cluster.Status.Problems) = (null, null);
        ClusterView view = ViewOf(cluster);
        return Diagnosis.Of(view, new MemberPods(view, null), Status.ObservedAt!.Value).Select(each => each.Reason);
    }

    private async Task WriteAsync(Action<KvClusterStatus> change)
    {
        await StatusWriter.SaveAsync(_world.Api, _world.Cluster!, next => change(next.Status), CancellationToken.None);
        HealthViews.MustAgree(_world.Cluster!);
    }
}
