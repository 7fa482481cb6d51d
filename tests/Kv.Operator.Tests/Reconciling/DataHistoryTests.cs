using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Archives;
using Kv.Operator.Sites.Standbys;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>The operator passes on what the archiver and the standby know about the history of the data, and uses it
/// for restores and promotions.</summary>
[Quick]
public sealed class DataHistoryTests
{
    private const string NotInArchive = """{"error":"no timeline has the target","reason":"NotInArchive"}""";

    [Theory]
    [InlineData(FateKind.Restored, "SourceRestored", "spec.standby.timeline to 3")]
    [InlineData(FateKind.Rebuilt, "SourceRebuilt", "spec.standby.timeline to 3")]
    [InlineData(FateKind.Replaced, "SourceReplaced", "second writer")]
    public async Task A_standby_whose_source_has_gone_on_elsewhere_is_not_ready(
        FateKind kind, string reason, string advice)
    {
        using SitePair pair = await SitePair.StartAsync();

        ReportFate(pair, kind);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, "Following") == reason);
        await pair.AskAsync(PromotionMode.Forced, confirms: false);

        Assert.Equal(reason, SitePair.ReasonOf(pair.Standby, "Promotable"));
        string[] plan = pair.Restore.Status.Plan!.Summary!.Split('\n');
        Assert.Single(plan, line => line.StartsWith("Warning: ", Ordinal) && line.Contains(advice, Ordinal));
        Assert.DoesNotContain(plan, line => line.Contains("can be promoted", Ordinal));
    }

    [Fact]
    public async Task A_standby_stays_ready_if_its_source_has_lost_the_data()
    {
        using SitePair pair = await SitePair.StartAsync();

        ReportFate(pair, FateKind.StartedEmpty);
        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, "Following") == "OtherCluster");

        Assert.Contains("restore timeline 1 at the source", SitePair.MessageOf(pair.Standby, "Following"), Ordinal);
        Assert.Contains(
            pair.Standby.Cluster!.Status.Conditions!, each => each is { Type: "Promotable", Status: "True" });
    }

    [Fact]
    public async Task A_standby_keeps_the_volume_that_is_set_aside_and_begins_again_only_once()
    {
        using SitePair pair = await SitePair.StartAsync();
        Harness standby = pair.Standby;
        standby.Change(cluster => cluster.Spec.Standby!.SetAside = pair.Source.Cluster!.Status.ClusterId);

        // A source that is silent or has come back empty has lost its data, so the standby's data is needed.
        ReportFate(pair, FateKind.StartedEmpty);
        await pair.StepAsync(10);
        standby.Site!.Reports = status => status with { State = StandbyState.SourceSilent };
        await pair.StepAsync(10);
        Assert.Single(standby.Api.All<V1PersistentVolumeClaim>());

        ReportFate(pair, FateKind.Replaced);
        await pair.UntilAsync(() => standby.Site.Pod is { } pod && StandbyPod.Uses(pod, "demo-1"));
        await pair.StepAsync(10);
        standby.Site.Reports = status => status with { ClusterId = "b0b" };
        await pair.UntilAsync(() => standby.Cluster!.Status.Standby!.SourceId == "b0b");
        await pair.StepAsync(10);

        IEnumerable<string> claims = standby.Api.All<V1PersistentVolumeClaim>().Select(claim => claim.Name());
        Assert.Equal(["data-demo-0", "data-demo-1"], claims.Order());
    }

    [Fact]
    public async Task A_moment_before_the_promotion_is_restored_from_the_archive_that_the_standby_followed()
    {
        using SitePair pair = await PromoteAsync();
        SimulatedRestores restores = pair.Standby.Restores;

        await AskForOldMomentAsync(pair);
        restores.Failure = null;
        await pair.UntilAsync(() => restores["back"].Status.Phase == RestorePhase.AwaitingConfirmation);

        V1Container second = restores.Ran[^1].Spec.Template.Spec.Containers[0];
        Assert.Equal(2, restores.Ran.Count);
        Assert.Contains(StandbyPod.FromFlag(new(pair.Standby.Cluster!, new())), second.Args);
        Assert.Equal("a1/40", second.Env.Single(each => each.Name == EarlierCluster.Variable).Value);
        Assert.DoesNotContain(second.Args, flag => flag.StartsWith("--cluster-id", Ordinal));
        string[] plan = restores["back"].Status.Plan!.Summary!.Split('\n');
        Assert.Equal(["Result", "Lost", "Kept", "Next"], plan.Select(line => line.Split(':')[0]).Distinct());
        Assert.Contains("the archive from before the promotion", plan[0], Ordinal);
        Assert.Contains(plan, line => line.Contains("kubectl kv standby again", Ordinal));
        Assert.DoesNotContain("\n", restores["back"].Status.Message, Ordinal);
    }

    [Fact]
    public async Task An_old_archive_that_cannot_be_read_is_named_with_the_way_on()
    {
        using SitePair pair = await PromoteAsync();
        SimulatedRestores restores = pair.Standby.Restores;

        await AskForOldMomentAsync(pair);
        restores.Failure = """{"error":"access denied","reason":"Other"}""";
        await pair.UntilAsync(() => restores["back"].Status.Phase == RestorePhase.Failed);

        Assert.Matches(@"demo\.archive/.*access denied.*correct spec\.standby", restores["back"].Status.Message);
    }

    [Fact]
    public async Task A_cluster_that_was_never_a_standby_reads_no_second_archive()
    {
        using SitePair pair = await SitePair.StartAsync();
        SimulatedRestores restores = pair.Source.Restores;
        restores.Failure = NotInArchive;

        restores.Ask("back", new RestoreOrigin { Archive = new ArchiveOrigin { Revision = 2 } });
        await pair.UntilAsync(() => restores["back"].Status.Phase == RestorePhase.Failed);

        Assert.Single(restores.Ran);
    }

    [Fact]
    public async Task The_status_names_an_earlier_life_for_as_long_as_the_archiver_does()
    {
        using SitePair pair = await SitePair.StartAsync();
        var earlier = new KvTimelineStatus { Timeline = 7, ClusterId = "a1", UntilRevision = 40 };

        pair.Source.Archive!.Reports = report => report with { Timelines = [], EarlierLife = earlier };
        await pair.UntilAsync(() => pair.Source.Cluster!.Status.Archive!.EarlierLife is not null);
        Assert.Equal(7, pair.Source.Cluster!.Status.Archive!.EarlierLife!.Timeline);

        pair.Source.Archive.Reports = report => report with { Timelines = [] };
        await pair.UntilAsync(() => pair.Source.Cluster.Status.Archive!.EarlierLife is null);
    }

    [Fact]
    public async Task A_replaced_source_stays_stopped_while_its_archiver_cannot_confirm_the_successor()
    {
        using SitePair pair = await SitePair.StartAsync();
        await pair.SwitchAsync();
        await pair.UntilAsync(() => pair.Source.Cluster!.Status.Phase == "Hibernated");

        pair.Source.Archive!.Reports = report => report with { ReplacedBy = null };
        await pair.StepAsync(20);

        Assert.Equal("Hibernated", pair.Source.Cluster!.Status.Phase);
    }

    private static void ReportFate(SitePair pair, FateKind kind) => pair.Standby.Site!.Reports = status => status with
    {
        State = kind is FateKind.Restored or FateKind.Rebuilt ? StandbyState.SourceRestored : StandbyState.OtherCluster,
        Fate = new SourceFate(kind, "b0b", Timeline: 3),
    };

    private static async Task<SitePair> PromoteAsync()
    {
        SitePair pair = await SitePair.StartAsync();
        var promotion = new ReportedPromotion("a1", "s3://old/", Timeline: 1, Revision: 40);
        pair.Standby.Archive!.Reports = report => report with { Timelines = [], Promotion = promotion };
        await pair.SwitchAsync();
        await pair.UntilAsync(() => pair.Standby.Cluster!.Status.Archive?.TakenOverFrom is not null);
        return pair;
    }

    /// <summary>Asks the promoted cluster for a moment that its own archive lacks, and waits until the first Job has
    /// said so.</summary>
    private static async Task AskForOldMomentAsync(SitePair pair)
    {
        SimulatedRestores restores = pair.Standby.Restores;
        restores.Failure = NotInArchive;
        restores.Ask("back", new RestoreOrigin { Archive = new ArchiveOrigin { Revision = 2 } });
        await pair.UntilAsync(() => restores.Ran.Count == 1);
    }
}
