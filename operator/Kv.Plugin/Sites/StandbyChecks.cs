using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Sites;

internal enum TargetKind
{
    /// <summary>The second site has no KvCluster of that name.</summary>
    NewSite,

    /// <summary>The second site has a cluster that has never started a member, as after a reinstall.</summary>
    Unformed,

    /// <summary>The second site already has a standby, which may need a <see cref="Redirection"/>.</summary>
    Standby,

    /// <summary>The second site has a cluster with data, whose volumes must be set aside before it becomes a
    /// standby.</summary>
    OldSource,
}

/// <summary>Decides whether one cluster may become the standby of another. Each refusal tells the user what to do
/// instead.</summary>
internal static class StandbyChecks
{
    public static void RequireSource(ClusterView source)
    {
        if (source.Id == "" || source.IsOutOfService || source.IsAsleep)
        {
            throw new PluginException(
                $"{source.Arguments} takes no writes, or has been replaced. Name the cluster that serves first, and " +
                "the standby with --to-context, --to-namespace or --to-cluster");
        }

        if (source.ArchiveDestination is null)
            throw new PluginException($"{source.Arguments} has no archive for a standby to follow. Set spec.archive");
    }

    /// <summary>Finds out what the existing KvCluster at the second site is, and throws if it cannot become a
    /// standby.</summary>
    /// <param name="restores">The KvRestores in the source's namespace.</param>
    public static TargetKind Classify(ClusterView source, ClusterView target, JsonNode[] restores)
    {
        if (target.Json.Text("metadata.uid") == source.Json.Text("metadata.uid"))
        {
            throw new PluginException(
                "a cluster cannot be its own standby, so name the standby with --to-context, --to-namespace or " +
                "--to-cluster");
        }

        if (target.Spec.IsTrue(SpecField.Paused))
        {
            throw new PluginException(
                $"{target.Arguments} is paused, so its operator would not act. Set spec.paused to false");
        }

        if (target.Status.At(StatusField.Recovery) is not null)
            throw new PluginException($"{target.Arguments} is being promoted or restored. Wait until that has ended");
        if (target.Id == "" && target.Spec.At(SpecField.Standby) is null)
        {
            return SiteIdentity.HasNeverHadData(target) ? TargetKind.Unformed : throw new PluginException(
                $"{target.Arguments} is not a standby, and may be starting. Run kubectl kv status " +
                $"{target.Arguments}, or use another --to-cluster");
        }

        if (target.Id == "")
        {
            Redirection.RefuseEmptySource(source, target);
            return TargetKind.Standby;
        }

        if (target.SourceId == source.Id)
        {
            throw new PluginException(
                $"{target.Arguments} has replaced {source.Arguments}, so it is the one to follow. Run " +
                SiteHints.Command("standby", target, source));
        }

        bool hasStopped = target.IsReplaced || target.Spec.IsTrue(SpecField.Hibernated) ||
            HasHandedOver(target, restores);
        return hasStopped ? TargetKind.OldSource : throw new PluginException(WhyNotStopped(source, target));
    }

    /// <summary>Throws if a standby has begun with the data of another cluster than the source.</summary>
    public static void RequireStandbyOf(ClusterView source, ClusterView target)
    {
        if (target.SourceId is { Length: > 0 } followed && followed != source.Id)
        {
            throw new PluginException(
                $"{target.Arguments} has the data of the cluster {followed}, but the source is {source.Id}. To make " +
                "it follow that source, run this command again");
        }
    }

    private static bool HasHandedOver(ClusterView target, JsonNode[] restores) =>
        target.IsSealed && restores.Any(each => each.Text(RestoreField.Phase) == nameof(RestorePhase.Done) &&
            Switchovers.SourceOf(each) == target.Id &&
            Switchovers.SealOf(each) == target.Status.Text(StatusField.SealId));

    private static string WhyNotStopped(ClusterView source, ClusterView target)
    {
        if (target.IsSealed)
            return $"{target.Arguments} is sealed for a switchover. Finish that, or call it off";
        string stop = $"Stop it with kubectl kv hibernate {target.Arguments}, and run this command again";
        return source.SourceId == target.Id
            ? $"{target.Arguments} still takes writes, because the promoted cluster has not been able to mark it " +
                $"as replaced. {stop}"
            : $"{target.Arguments} serves, and has not seen a mark that it was replaced. If it has just returned " +
                $"after a forced promotion, wait a minute. Otherwise make sure that it is the old source. {stop}";
    }
}
