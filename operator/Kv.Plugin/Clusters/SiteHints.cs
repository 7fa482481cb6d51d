using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Builds the commands, suggested to the user, that name both a source and a standby.</summary>
internal static class SiteHints
{
    /// <summary>Builds a plugin command that is run against the source, and names the standby with flags.</summary>
    /// <param name="verb">The subcommand, which is "standby" or "switchover".</param>
    public static string Command(string verb, ClusterView source, ClusterView standby)
    {
        string context = standby.Context is { } named ? Kubectl.Quote(named) : "\"$(kubectl config current-context)\"";
        return $"kubectl kv {verb} {source.Arguments}" +
            (standby.Context == source.Context ? "" : $" --to-context={context}") +
            FlagsFor(source, standby.Namespace, standby.Name);
    }

    /// <summary>Builds the command that makes the old source a standby of a promoted cluster. The command has a
    /// placeholder for the old source's context, because the promoted cluster does not know that context.</summary>
    public static string CommandToBeFollowed(ClusterView promoted)
    {
        JsonNode? old = promoted.Spec.At(SpecField.Standby);
        return $"kubectl kv standby {promoted.Arguments} --to-context=OLD-SITE" + FlagsFor(
            promoted, old.At(StandbyField.Namespace)?.Text() ?? promoted.Namespace,
            old.At(StandbyField.Cluster)?.Text() ?? promoted.Name);
    }

    /// <summary>Builds the command that makes a replaced cluster a standby of its successor. The command has
    /// placeholders, because the replaced cluster does not know where its successor runs.</summary>
    public static string CommandToFollowFrom(ClusterView replaced) =>
        $"kubectl kv standby {replaced.Name} --context=NEW-SITE -n ITS-NAMESPACE " +
        $"--to-context={Kubectl.Quote(replaced.Context ?? "THIS-SITE")} --to-namespace={replaced.Namespace}";

    private static string FlagsFor(ClusterView source, string @namespace, string name) =>
        (@namespace == source.Namespace ? "" : $" --to-namespace={@namespace}") +
        (name == source.Name ? "" : $" --to-cluster={name}");
}
