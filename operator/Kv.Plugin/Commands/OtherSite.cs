using System.CommandLine;
using Kv.Plugin.Clusters;

namespace Kv.Plugin.Commands;

/// <summary>The flags that name the standby of a pair of sites.</summary>
internal static class OtherSite
{
    private static readonly Option<string?> ToContext = Invocation.Text("--to-context", "the standby's context");
    private static readonly Option<string?> ToNamespace =
        Invocation.ObjectName("--to-namespace", "the standby's namespace");

    private static readonly Option<string?> ToCluster = Invocation.ObjectName("--to-cluster", "the standby's name");

    public static Option[] Options { get; } = [ToContext, ToNamespace, ToCluster];

    public static Option<bool> Print { get; } =
        Invocation.Flag("--print", "change nothing, and print manifests for Git");

    // Selects the standby's cluster. The standby's context is simply appended to the flags, because kubectl uses the
    // last of two --context flags.
    public static ClusterChange Of(Invocation run) => run.Change with
    {
        Name = run.Of(ToCluster) ?? run.Name,
        Kubectl = run.Kubectl with
        {
            Flags = run.Of(ToContext) is { } other ? [.. run.Kubectl.Flags, $"--context={other}"] : run.Kubectl.Flags,
            Namespace = run.Of(ToNamespace) ?? run.Kubectl.Namespace,
        },
    };
}
