using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Resources.MemberPods;
using Kv.Operator.Sites.Promotions;
using Kv.Operator.Sites.Standbys;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>What a standby must have shown before it is called prepared.</summary>
[Quick]
public sealed class PromotableTests
{
    private const string Promotable = nameof(Promotable);

    [Fact]
    public async Task A_standby_says_what_a_promotion_would_lack()
    {
        using SitePair pair = await SitePair.StartAsync();
        (string Reason, Func<StandbyStatus, StandbyStatus?> Report)[] cases =
        [
            ("NoData", data => data with { State = StandbyState.HashMismatch }),
            ("NoSpace", data => data with { DbSize = 1L << 40 }),
            ("LoginMissing", data => data with { IsAuthEnabled = true }),
            ("UsersMissing", data => data with { KvUsers = 1, Rights = null }),
            ("NotEncrypted", data => data with { IsEncrypted = true }),
            ("WithWarnings", data => data with { Authorities = "ABCD" }),
        ];
        foreach ((string reason, Func<StandbyStatus, StandbyStatus?> report) in cases)
        {
            pair.Standby.Site!.Reports = report;
            await pair.StepAsync();
            Assert.Equal(reason, SitePair.ReasonOf(pair.Standby, Promotable));
        }

        pair.Standby.Api.Forbids = entity => entity is V1Pod ? "a policy" : null;
        await pair.StepAsync();
        Assert.Equal("NotAllowed", SitePair.ReasonOf(pair.Standby, Promotable));
    }

    [Fact]
    public async Task A_switchover_waits_until_a_kubelet_has_what_the_spec_adds_to_members()
    {
        const string Trial = "demo-standby-trial";
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Change(cluster => cluster.Spec.Pod =
            KubernetesYaml.Deserialize<PodSpec>("containers: [{ name: side, image: typo }]"));
        pair.Ask(PromotionMode.Switchover);
        await pair.StepAsync(6);
        pair.Standby.Api.Change<V1Pod>(Trial, pod => pod.Status.ContainerStatuses =
            [new() { ContainerID = "1" }, new() { State = new() { Waiting = new() { Message = "no image typo" } } }]);
        await pair.StepAsync();

        Assert.Equal(RestorePhase.Preparing, pair.Restore.Status.Phase);
        Assert.Contains("no image typo", pair.Restore.Status.Message, Ordinal);

        pair.Standby.Api.Change<V1Pod>(Trial, pod => pod.Status.ContainerStatuses[1].State.Waiting.Message =
            "container create failed: executable file `/only-a-trial` not found"); // CRI-O
        await pair.StepAsync(5);
        Assert.Equal(RestorePhase.AwaitingConfirmation, pair.Restore.Status.Phase);
        Assert.Empty(pair.Standby.Site!.Trials);
    }

    [Theory]
    [InlineData("0/1 nodes fit")]
    [InlineData("lack s3:PutObject")]
    public async Task What_has_broken_since_the_last_trial_refuses_a_switchover_but_no_forced_promotion(string cause)
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        if (cause == "0/1 nodes fit")
            pair.Standby.Site!.HasPlaces = false;
        else
            pair.Standby.Archive!.Jobs.MissingRights = """{"write":"s3:PutObject"}""";

        await pair.AskAsync(PromotionMode.Switchover);
        Assert.Equal(RestorePhase.Refused, pair.Restore.Status.Phase);
        Assert.Contains(cause, pair.Restore.Status.Message, Ordinal);

        await pair.AskAsync(PromotionMode.Forced);
        await pair.UntilAsync(() => pair.IsPromoted);
        Assert.Contains(cause, pair.Restore.Status.Plan!.Summary, Ordinal);
        Assert.Empty(pair.Standby.Site!.Trials);
    }

    [Fact]
    public void Trial_pods_keep_apart_from_each_other_and_from_the_standby_as_members_would()
    {
        var cluster = new V1KvCluster { Metadata = new() { Name = "demo", Uid = "u" }, Spec = new() };
        cluster.Spec.Scheduling = new() { NodeSpread = SpreadRule.Required, ZoneSpread = SpreadRule.Required };
        var layout = new ClusterLayout(cluster, new OperatorDefaults());

        V1Pod trial = TrialPod.Build(
            layout, MemberPod.Build(layout, "demo-0", PodStart.Succeed, "", isServing: false), "trial", hash: "");

        V1LabelSelector[] selectors =
        [
            trial.Spec.Affinity.PodAntiAffinity.RequiredDuringSchedulingIgnoredDuringExecution[0].LabelSelector,
            trial.Spec.TopologySpreadConstraints[0].LabelSelector,
        ];
        Assert.All(selectors, selector => Assert.Equal(
            ["demo", trial.GetLabel(StandbyPod.Label)], Assert.Single(selector.MatchExpressions).Values));
        Assert.Equal("Always", trial.Spec.RestartPolicy);
    }

    [Fact]
    public async Task A_quota_must_have_room_for_all_volumes()
    {
        using SitePair pair = await SitePair.StartAsync(replicas: 3);
        pair.Standby.Api.Add(new V1ResourceQuota
        {
            Metadata = new() { Name = "claims", NamespaceProperty = "default" },
            Status = new()
            {
                Used = new Dictionary<string, ResourceQuantity> { ["persistentvolumeclaims"] = "1" },
                Hard = new Dictionary<string, ResourceQuantity> { ["persistentvolumeclaims"] = "2" },
            },
        });
        await pair.StepAsync();
        Assert.Contains("Raise persistentvolumeclaims", SitePair.MessageOf(pair.Standby, Promotable), Ordinal);

        pair.Standby.Api.Change<V1ResourceQuota>("claims", quota => quota.Status.Hard["persistentvolumeclaims"] = "3");
        await pair.StepAsync();
        Assert.Equal("Prepared", SitePair.ReasonOf(pair.Standby, Promotable));
    }

    [Fact]
    public async Task A_user_that_changes_after_the_plan_keeps_the_switchover_from_committing()
    {
        using SitePair pair = await SitePair.StartAsync(prepare: sites =>
        {
            foreach (Harness world in sites.Both)
                Array.ForEach(["shop", "mail"], name => AddUser(world, name));
        });
        await pair.AskAsync(PromotionMode.Switchover);

        pair.Source.Api.Remove<V1KvUser>("shop");
        AddUser(pair.Source, "shop2");
        pair.Source.Api.Change<V1KvUser>("mail", user => user.Spec.Permissions![0].Access = KeyAccess.Read);
        pair.Seal();
        await pair.StepAsync(15);

        Assert.Equal(RestorePhase.AwaitingConfirmation, pair.Restore.Status.Phase);
        Assert.Contains(
            "Missing here: shop2. Only here: shop. With other permissions: mail.",
            pair.Restore.Status.Message,
            Ordinal);
    }

    [Theory]
    [InlineData("""{"error":"access denied"}""", "could not be marked: access denied")]
    [InlineData("""{"stops":false}""", "no key with which to sign")]
    public async Task A_mark_that_would_not_stop_the_source_is_a_warning(string result, string warning)
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Archive!.Jobs.MarkResult = result;
        pair.Standby.Api.MarkDeleted<V1Pod>("demo-standby");

        await pair.UntilAsync(() => SitePair.MessageOf(pair.Standby, Promotable).Contains(warning, Ordinal));

        Assert.Equal("WithWarnings", SitePair.ReasonOf(pair.Standby, Promotable));
        Assert.DoesNotContain("can be promoted", SitePair.MessageOf(pair.Standby, Promotable), Ordinal);
        Assert.False(pair.Source.Archive!.IsReplaced);

        await pair.AskAsync(PromotionMode.Forced, confirms: false);
        Assert.Contains(warning, pair.Restore.Status.Plan!.Summary!, Ordinal);
        Assert.DoesNotContain("can be promoted", pair.Restore.Status.Plan.Summary!, Ordinal);
    }

    [Fact]
    public async Task The_reason_shows_that_the_trial_of_the_mark_still_runs()
    {
        using SitePair pair = await SitePair.StartAsync();
        pair.Standby.Archive!.Jobs.CannotStart = pod => pod.Containers[0].Args.Contains("--dry-run");
        pair.Standby.Api.MarkDeleted<V1Pod>("demo-standby");

        await pair.UntilAsync(() => SitePair.ReasonOf(pair.Standby, Promotable) == "MarkUntried");

        // The plugin of 10.6.0 waits while the message has these words.
        Assert.Contains("A Job tries", SitePair.MessageOf(pair.Standby, Promotable), Ordinal);
        Assert.Contains(pair.Standby.Cluster!.Status.Conditions!, each => each is { Type: Promotable, Status: "True" });
    }

    private static void AddUser(Harness world, string name) => world.Api.Add(new V1KvUser
    {
        Metadata = new() { Name = name, NamespaceProperty = "default" },
        Spec = new() { Cluster = "demo", Permissions = [new() { Prefix = "/", Access = KeyAccess.ReadWrite }] },
    });
}
