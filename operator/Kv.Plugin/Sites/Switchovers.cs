using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

/// <summary>The queries and checks that a switchover needs, whether the plugin carries it out or only prints its
/// manifests.</summary>
internal static class Switchovers
{
    public static JsonObject Origin(string mode = nameof(PromotionMode.Switchover)) =>
        JsonPaths.Nest(OriginField.StandbyMode, mode);

    /// <summary>Returns the ID of the source cluster that a KvRestore wants to be sealed. The result is empty until the
    /// KvRestore has a plan.</summary>
    public static string SourceOf(JsonNode? restore) => RequestOf(restore) is [var id, _, _] ? id : "";

    public static string SealOf(JsonNode? restore) => RequestOf(restore) is [_, var seal, _] ? seal : "";

    public static bool IsDecided(JsonNode restore) => !RestorePhases.IsAwaitingConfirmation(restore);

    public static bool IsConfirmed(JsonNode restore) =>
        restore.Text(RestoreField.Confirm) == restore.Text(RestoreField.PlanId);

    public static bool IsStopping(ClusterView source) =>
        source.Status.At(StatusField.ArchiveReplacedBy) is not null || source.IsAsleep ||
        source.Spec.IsTrue(SpecField.Hibernated);

    /// <summary>Lists the standby's KvRestores that are switchovers, the newest first.</summary>
    public static async Task<JsonNode[]> ListAsync(ClusterChange standby) =>
    [
        .. (await standby.Kubectl.GetAsync(ClusterView.Restores)).Items("items")
            .Where(each => each.Text(RestoreField.Cluster) == standby.Name)
            .Where(each =>
                SealOf(each) != "" || each.Text(RestoreField.FromStandbyMode) == nameof(PromotionMode.Switchover))
            .OrderByDescending(each => each.Time("metadata.creationTimestamp")),
    ];

    /// <summary>Finds the KvRestore that asked for the source's present seal, and throws if there is none.</summary>
    public static async Task<JsonNode> OfSealAsync(ClusterView from, ClusterChange standby, JsonNode[] all)
    {
        string seal = from.Status.Text(StatusField.SealId);
        if (Array.Find(all, each => SourceOf(each) == from.Id && SealOf(each) == seal) is { } found)
            return found;
        await RequireUnpromotedAsync(from.Arguments, standby);
        throw new PluginException(from.IsReplaced
            ? $"a standby has replaced {from.Arguments}. Name the cluster that serves first"
            : $"{from.Arguments} has the seal {seal}, but {standby.Title} has no KvRestore for it. Check that this " +
                "is the right standby. Only if no standby was or will be promoted with that seal, lift it with " +
                $"kubectl annotate --overwrite {Kubectl.ManagerFlag} kvc/{from.Arguments} " +
                $"{Names.Unseal}=force-{seal}");
    }

    /// <param name="source">The arguments that name the source in a suggested command.</param>
    public static async Task RequireUnpromotedAsync(string source, ClusterChange standby)
    {
        ClusterView to = await standby.ReadAsync();
        if (to.Id != "" || to.Status.At(StatusField.Recovery) is not null)
        {
            throw new PluginException(
                "the standby has been promoted since the source was sealed, so the source must stay sealed. Unless " +
                $"the source has stopped by itself, stop it with kubectl kv hibernate {source}");
        }
    }

    public static void RequirePair(ClusterView from, ClusterView to)
    {
        if (from.Id == "")
        {
            throw new PluginException(
                $"{from.Arguments} does not serve, so it cannot be the source. Name the source first, and the " +
                "standby with --to-context, --to-namespace or --to-cluster");
        }

        if (to.Status.Text(StatusField.StandbySourceId) == "" && to.Says(ConditionTypes.Following, "False"))
        {
            throw new PluginException(
                $"{to.Arguments} does not follow its source. " +
                to.Condition(ConditionTypes.Following).Text("message"));
        }

        if (to.Status.Text(StatusField.StandbySourceId) != from.Id)
        {
            throw new PluginException(
                $"{to.Arguments} is not a standby with data of the cluster {from.Id}. Check --to-context, " +
                "--to-namespace and --to-cluster. If they are right, the source may have been restored or rebuilt. " +
                $"Then make the standby follow it first: {SiteHints.Command("standby", from, to)}");
        }
    }

    /// <summary>Warns of users whose passwords differ between the two sites. That happens because each site renews its
    /// own passwords, and only the plugin can compare them.</summary>
    /// <returns>Null if the passwords were compared and none differs.</returns>
    public static async Task<string?> FindPasswordWarningAsync(ClusterChange source, Kubectl site, ClusterView to)
    {
        var sites = new SiteReader(source.Kubectl, site with { Namespace = to.Namespace });
        try
        {
            UserCopies users = await UserCopies.ListAsync(sites, source.Name, to.Name);
            string names = string.Join(", ", users.Copies
                .Where(each => each is { IsSecret: true, State: CopyState.Differs }).Select(each => each.Name));
            return names == "" ? null :
                $"Warning: These Secrets have another password at the standby: {names}. After the switchover, " +
                "only the standby's passwords work, so give those to the clients when they move.";
        }
        catch (PluginException exception)
        {
            return $"Warning: The passwords of the two sites could not be compared: {exception.Message}";
        }
    }

    /// <summary>Builds the error for a switchover that has ended without a promotion, and without a key for the seal.
    /// </summary>
    public static string DescribeFailure(JsonNode restore, ClusterChange source, ClusterChange standby) =>
        $"{restore.Text(RestoreField.Message)} The source stays sealed, so it takes no writes. To see what to do, " +
        $"run kubectl kv status {standby.Title}, and kubectl kv status {source.Title}";

    /// <summary>Builds the message that the user gets once the standby accepts writes.</summary>
    public static string MoveNotice(ClusterView promoted)
    {
        long seconds = promoted.Spec.Number(SpecField.StandbyLeaseWaitSeconds) ?? StandbySpec.DefaultLeaseWaitSeconds;
        return "The standby serves now. Move the clients to it. " + (seconds > 0
            ? $"Each lease waits at least {seconds} seconds for its first renewal there."
            : "A lease expires unless its client renews it there within its TTL.");
    }

    private static string[] RequestOf(JsonNode? restore) => restore.Text(RestoreField.PlanSealRequest).Split('/');
}
