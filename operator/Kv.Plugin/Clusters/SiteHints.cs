using Kv.Plugin.Kube;

namespace Kv.Plugin.Clusters;

/// <summary>Builds the commands, suggested to the user, that name both a source and a standby.</summary>
internal static class SiteHints
{
    /// <summary>Builds a plugin command that is run against the source, and names the standby with flags.</summary>
    /// <param name="verb">The subcommand, which is "standby" or "switchover".</param>
    public static string Command(string verb, ClusterView source, ClusterView standby) =>
        $"kubectl kv {verb} {source.Arguments}" +
        (standby.Context == source.Context ? "" : $" --to-context={ContextOf(standby)}") +
        FlagsFor(source, standby.Namespace, standby.Name);

    /// <summary>Builds the command that makes the old source a standby of a promoted cluster. The command has a
    /// placeholder for the old source's context, because the promoted cluster does not know that context.</summary>
    public static string CommandToBeFollowed(ClusterView promoted) =>
        $"kubectl kv standby {promoted.Arguments} --to-context=OLD-SITE" +
        FlagsFor(promoted, promoted.SourceNamespace, promoted.SourceName);

    /// <summary>Builds the command that makes a replaced cluster a standby of its successor. The command has
    /// placeholders, because the replaced cluster does not know where its successor runs.</summary>
    public static string CommandToFollowFrom(ClusterView replaced) =>
        $"kubectl kv standby {replaced.Name} --context=NEW-SITE -n ITS-NAMESPACE " +
        $"{ContextFlagOf(replaced)} --to-namespace={replaced.Namespace}";

    /// <summary>Builds the command that makes a standby follow the cluster that its spec.standby names. A source with
    /// the standby's own name and namespace must be in another context, for which the command has a placeholder.
    /// </summary>
    public static string CommandToFollowAgain(ClusterView standby)
    {
        (string @namespace, string name) = (standby.SourceNamespace, standby.SourceName);
        if (name == standby.Name && @namespace == standby.Namespace)
            return $"kubectl kv standby {name} -n {@namespace} --context=SOURCE-SITE {ContextFlagOf(standby)}";
        return $"kubectl kv standby {name} {standby.ScopeIn(@namespace)}" +
            (standby.Namespace == @namespace ? "" : $" --to-namespace={standby.Namespace}") +
            (standby.Name == name ? "" : $" --to-cluster={standby.Name}");
    }

    /// <summary>Builds the command that makes a standby follow the cluster that has replaced its source. The command
    /// has placeholders, because the standby does not know where that cluster runs.</summary>
    public static string CommandToFollowSuccessor(ClusterView standby) =>
        $"kubectl kv standby NEW-SOURCE --context=NEW-SITE -n ITS-NAMESPACE {ContextFlagOf(standby)} " +
        $"--to-namespace={standby.Namespace} --to-cluster={standby.Name}";

    /// <summary>Returns the flags for a command whose --context names the other site. They make the standby's context
    /// the target, and keep the user's other flags, such as the kubeconfig.</summary>
    private static string ContextFlagOf(ClusterView standby)
    {
        string flags = standby.Scope[$"-n {standby.Namespace}".Length..];
        if (standby.Context is { } context)
            flags = flags.Replace($" {Kubectl.Quote($"--context={context}")}", "", StringComparison.Ordinal);
        return $"--to-context={ContextOf(standby)}{flags}";
    }

    private static string ContextOf(ClusterView cluster) =>
        cluster.Context is { } named ? Kubectl.Quote(named) : "\"$(kubectl config current-context)\"";

    private static string FlagsFor(ClusterView source, string @namespace, string name) =>
        (@namespace == source.Namespace ? "" : $" --to-namespace={@namespace}") +
        (name == source.Name ? "" : $" --to-cluster={name}");
}
