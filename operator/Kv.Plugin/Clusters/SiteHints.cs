using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Suggested commands that name two sites.</summary>
internal static class SiteHints
{
    /// <param name="verb">standby or switchover.</param>
    public static string Command(string verb, ClusterView source, ClusterView standby)
    {
        string context = standby.Context is { } named ? Kubectl.Quote(named) : "\"$(kubectl config current-context)\"";
        return $"kubectl kv {verb} {source.Arguments}" +
            (standby.Context == source.Context ? "" : $" --to-context={context}") +
            FlagsFor(source, standby.Namespace, standby.Name);
    }

    /// <summary>The command that makes the old source a standby of a promoted cluster, which does not know the old
    /// source's context.</summary>
    public static string CommandToBeFollowed(ClusterView promoted)
    {
        JsonNode? old = promoted.Spec.At(SpecField.Standby);
        return $"kubectl kv standby {promoted.Arguments} --to-context=OLD-SITE" + FlagsFor(
            promoted, old.At(StandbyField.Namespace)?.Text() ?? promoted.Namespace,
            old.At(StandbyField.Cluster)?.Text() ?? promoted.Name);
    }

    /// <summary>The same command for a replaced cluster, which does not know where its successor runs.</summary>
    public static string CommandToFollowFrom(ClusterView replaced) =>
        $"kubectl kv standby {replaced.Name} --context=NEW-SITE -n ITS-NAMESPACE " +
        $"--to-context={Kubectl.Quote(replaced.Context ?? "THIS-SITE")} --to-namespace={replaced.Namespace}";

    private static string FlagsFor(ClusterView source, string @namespace, string name) =>
        (@namespace == source.Namespace ? "" : $" --to-namespace={@namespace}") +
        (name == source.Name ? "" : $" --to-cluster={name}");
}
