using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>Gives a running cluster a standby, which is a new cluster, the cluster's old source, or an existing
/// standby that has lost track of it. It changes no existing object, apart from the standby's own KvCluster and
/// its <see cref="SiteIdentity"/>. Each step is skipped once it is done, so the command can be interrupted and run
/// again.</summary>
internal sealed class StandbyCommand(
    ClusterChange source, ClusterChange standby, StandbyPlan plan, StandbyChoices choices)
{
    /// <summary>How long to wait for an old source to stop its members and set its volumes aside. The wait needs a
    /// limit because the operator may be down.</summary>
    private static readonly TimeSpan SetAsideMax = TimeSpan.FromMinutes(5);

    /// <summary>The annotations that a past switchover has left on the old source. They are removed, so that they do
    /// not take effect when this cluster serves again.</summary>
    private static readonly string[] OldRequests = [Names.Seal, Names.Unseal, Names.HibernateWithoutSnapshot];

    private static readonly Option<string?> Credentials = Invocation.Text(
        "--source-credentials-secret", "the standby's Secret for the source's archive; default: the source's");

    private static readonly Option<string?> StorageClass =
        Invocation.Text("--storage-class", "the new site's StorageClass; default: the source's");

    private static readonly Option<bool> SecretsOnly =
        Invocation.Flag("--secrets-only", "copy only the Secrets, because the rest comes from Git");

    private static readonly Option<bool> ReplaceIdentity =
        Invocation.Flag(SiteIdentity.Flag, "give the source's CA and passwords to a standby that has had data");

    private static readonly Option<string?>[] Choices = [.. BucketOptions.All, Credentials, StorageClass];

    public static Subcommand It { get; } = Subcommand.Of(
        "standby",
        "Creates a standby of a running cluster, or makes its old source or an existing standby follow it",
        [
            Invocation.Cluster, .. OtherSite.Options, .. Choices, OtherSite.Print, SecretsOnly, ReplaceIdentity,
            Invocation.Yes, Invocation.Minutes,
        ],
        RunAsync);

    private Screen Screen => standby.Screen;

    private static async Task<int> RunAsync(Invocation run)
    {
        if (run.Of(OtherSite.Print) && run.Of(SecretsOnly))
        {
            throw new PluginException(
                "--print and --secrets-only cannot be combined, because Secrets are never printed");
        }

        ClusterView from = await run.Change.ReadAsync();
        ClusterChange standby = OtherSite.Of(run);
        Kubectl to = standby.Kubectl with { Namespace = await standby.Kubectl.ResolveNamespaceAsync() };
        var sites = new SiteReader(run.Kubectl, to) { IsLenient = run.Of(OtherSite.Print) };
        var choices = new StandbyChoices(BucketOptions.Read(run), run.Of(StorageClass), run.Of(Credentials))
        {
            ReplacesIdentity = run.Of(ReplaceIdentity),
        };
        StandbyPlan plan = await StandbyPlan.MakeAsync(from, sites, standby.Name, choices);

        var command = new StandbyCommand(run.Change, standby with { Kubectl = to }, plan, choices);
        if (run.Of(OtherSite.Print))
            new StandbyManifests(new YamlOutput(run.Screen), plan).Print(CommandOf(run, plan));
        else if (run.Of(SecretsOnly))
            await command.CopySecretsAsync();
        else
            await command.CarryOutAsync();
        return 0;
    }

    private static string CommandOf(Invocation run, StandbyPlan plan) => string.Join(
        ' ',
        Choices.Where(each => run.Of(each) is not null).Select(each => Kubectl.Quote($"{each.Name}={run.Of(each)}"))
            .Prepend(SiteHints.Command("standby", plan.Source, plan.Target))
            .Concat(run.Of(ReplaceIdentity) ? [SiteIdentity.Flag] : []));

    private async Task CopySecretsAsync()
    {
        ObjectCopy[] secrets = [.. plan.Copies.Where(each => each.IsSecret)];
        Screen.Line($"The Secrets for {plan.Target.Arguments}, from {plan.Source.Arguments}:", Tone.Strong);
        Show(secrets);
        if (SiteIdentity.FindWarning(plan) is { } warning && plan.Kind != TargetKind.NewSite)
            Screen.Item($"Warning: {warning}", Tone.Warning);
        if (secrets.Any(each => each.IsChange))
            await standby.ConfirmAsync();
        await CreateAsync(secrets);
        RequireFound(secrets);
        Screen.Line("The standby's site has its Secrets. Now apply the manifests.", Tone.Good);
    }

    private async Task CarryOutAsync()
    {
        PlanList.Write(Screen, string.Join('\n', plan.Summary));
        Show(plan.Copies);
        foreach (string warning in plan.Warnings)
            Screen.Item($"Warning: {warning}", Tone.Warning);
        RequireFound(plan.Copies);

        // A dry run comes first, so that no Secret is copied for a KvCluster that the API server would reject.
        if (plan.Kind == TargetKind.NewSite)
            await standby.Kubectl.CreateAsync(plan.Manifest, "--dry-run=server");
        if (plan.ChangesAnything)
            await standby.ConfirmAsync();

        // Wait for the source's archive. Until the source has stored its first base snapshot there, the standby could
        // follow an earlier cluster whose archive is in the same folder.
        if (await ConditionWait.ForArchiveAsync(source) is { } unready)
        {
            throw new PluginException(
                $"the source's archive is not ready, so nothing was changed. {Why(unready)} To see what to do, run " +
                $"kubectl kv status {plan.Source.Arguments}");
        }

        await CreateAsync(plan.Copies);
        if (plan.Kind == TargetKind.NewSite)
            await standby.Kubectl.CreateAsync(plan.Manifest);
        if (plan.Kind == TargetKind.Unformed)
            await standby.PatchAsync(plan.Patch);
        if (plan.Kind == TargetKind.OldSource)
            await SetAsideAsync();
        await EndHibernationAsync();
        if (plan.Redirection is { } redirection)
            RequireMet(await new StandbyRedirector(source, standby, plan).RunAsync(redirection));
        await AwaitPromotableAsync();
    }

    /// <param name="unmet">The condition for which the command has waited in vain; null if there is none.</param>
    private void RequireMet(JsonNode? unmet)
    {
        if (unmet is not null)
        {
            throw new PluginException(
                $"{standby.Title} is not ready to take over. {Why(unmet)} The operator keeps trying. Correct the " +
                "cause, and run this command again");
        }
    }

    private void Show(IReadOnlyList<ObjectCopy> copies)
    {
        if (copies.Count == 0)
            return;
        Screen.Table(
            ["OBJECT", "ACTION", "PURPOSE"],
            copies.Select(each => (
                new[] { each.Title, ActionFor(each.State), each.Purpose },
                each.State is CopyState.ToCreate or CopyState.Exists ? Tone.Plain : Tone.Warning)));
    }

    private static string ActionFor(CopyState state) => state switch
    {
        CopyState.ToCreate => "copy",
        CopyState.Exists => "keep",
        CopyState.Differs => "keep, though it differs",
        CopyState.ToReplace => "replace",
        _ => "missing at both sites",
    };

    private static string Why(JsonNode condition) => $"{condition.Text("reason")}: {condition.Text("message")}";

    private void RequireFound(IEnumerable<ObjectCopy> copies)
    {
        if (copies.FirstOrDefault(each => each is { IsRequired: true, State: CopyState.Missing }) is { } missing)
        {
            throw new PluginException(
                $"the standby needs the {missing.Title} ({missing.Purpose}). Create it with kubectl create secret " +
                $"generic {missing.Name} {plan.Target.Scope} and its keys, and run this command again");
        }
    }

    private async Task CreateAsync(IReadOnlyList<ObjectCopy> copies)
    {
        if (copies.Any(each => each.State == CopyState.ToReplace))
            await SiteIdentity.RequireReplaceableAsync(standby, choices.ReplacesIdentity);
        foreach (ObjectCopy copy in copies)
            await copy.WriteAsync(standby.Kubectl);
    }

    private async Task SetAsideAsync()
    {
        // A sealed cluster may hibernate without a snapshot, because it has no writes that a snapshot would have to
        // save.
        if (plan.Target.IsSealed && !plan.Target.IsAsleep && plan.Spec.IsTrue(SpecField.Hibernated))
            await standby.AnnotateAsync(Names.HibernateWithoutSnapshot, "true");
        await standby.PatchAsync(plan.Patch);
        if (!await standby.HappensWithinAsync(
            SetAsideMax, each => each.Id == "", each => each.Status.Text(StatusField.Message)))
        {
            throw new PluginException(
                $"{standby.Title} has not set its volumes aside yet. " +
                $"Run kubectl kv status {plan.Target.Arguments}, and then this command again");
        }
    }

    private async Task EndHibernationAsync()
    {
        if (!plan.Spec.IsTrue(SpecField.Hibernated) && OldRequests.All(name => plan.Target.Annotation(name) == ""))
            return;
        JsonObject patch = JsonPaths.Nest(ClusterField.Hibernated, null);
        patch["metadata"] = JsonPaths.Nest(
            "annotations", new JsonObject(OldRequests.Select(key => KeyValuePair.Create(key, (JsonNode?)null))));
        await standby.PatchAsync(patch);
    }

    private async Task AwaitPromotableAsync()
    {
        JsonNode? unmet = await ConditionWait.ForStandbyAsync(standby);
        if (unmet.Text("reason") == Reasons.OtherCluster && await TryNameTimelineAsync())
            unmet = await ConditionWait.ForStandbyAsync(standby);
        RequireMet(unmet);

        ClusterView ready = await standby.ReadAsync();
        StandbyChecks.RequireStandbyOf(plan.Source, ready);
        new StatusScreen(Screen, ready, DateTimeOffset.UtcNow).WriteOldVolumes();
        JsonNode? promotable = ready.Condition(ConditionTypes.Promotable);
        Screen.Line(
            promotable.Text("message"), promotable.Text("reason") == Reasons.Prepared ? Tone.Good : Tone.Warning);
        Screen.Line($"{standby.Name} follows its source. To switch over, run:", Tone.Good);
        Screen.Command(SiteHints.Command("switchover", plan.Source, ready));
    }

    /// <summary>Tells the standby which timeline to follow. That is needed if the source's folder also has the archive
    /// of an earlier cluster, without a notice that this cluster was replaced. Returns false, and changes nothing, if
    /// the source reports no timeline or the standby already has data.</summary>
    private async Task<bool> TryNameTimelineAsync()
    {
        long? timeline = (await source.ReadAsync()).Status.Number(StatusField.ArchiveTimeline);
        if (timeline is null || (await standby.ReadAsync()).Status.At(StatusField.StandbyRevision) is not null)
            return false;
        Screen.Line($"Setting spec.standby.timeline to {timeline}, which is the timeline that the source writes.");
        await standby.PatchAsync(JsonPaths.Nest(ClusterField.StandbyTimeline, timeline));
        return true;
    }
}
