using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;

namespace Kv.Plugin.Commands;

/// <summary>Answers whether one cluster, or each cluster of a fleet, needs attention.</summary>
internal static class StatusCommand
{
    private const int ExitNeedsAttention = 2;

    private static readonly Argument<string?> Wanted = Invocation.RefuseFlags(new Argument<string?>("cluster")
    {
        Description = "the name of the KvCluster; default: all in the namespace",
        Arity = ArgumentArity.ZeroOrOne,
    });

    private static readonly Option<bool> Everywhere =
        new("--all-namespaces", "-A") { Description = "list the clusters of all namespaces" };

    private static readonly Option<string?> Selector =
        new("--selector", "-l") { Description = "list the clusters with these labels, such as team=shop" };

    private static readonly Option<bool> Verbose =
        Invocation.Flag("--verbose", "also list the recommended settings that one cluster lacks");

    public static Subcommand It { get; } = Subcommand.Of(
        "status",
        "Shows what is wrong and what to do, for one cluster or for many; exits with 2 if one needs attention",
        [Wanted, Everywhere, Selector, Verbose, Invocation.Output],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        bool wantsList = run.Of(Everywhere) || run.Of(Selector) is not null;
        if (run.Of(Wanted) is { } name)
        {
            return wantsList
                ? throw new PluginException("name a cluster, or pass --all-namespaces or --selector, but not both")
                : await ShowOneAsync(run, await ClusterView.ReadAsync(run.Kubectl, name));
        }

        var fleet = new Fleet(run.Kubectl, run.Of(Everywhere));
        ClusterView[] clusters = await fleet.ListAsync(run.Of(Selector));

        // A check that looks in the wrong place must not pass.
        if (clusters.Length == 0)
            throw new PluginException(await DescribeAbsenceAsync(run));

        // Scripts get a list even of one cluster, so that they go on working when a second one is created.
        if (clusters is [var only] && !wantsList && !run.WantsData)
            return await ShowOneAsync(run, only);
        return ShowAll(run, await fleet.AssessAsync(clusters));
    }

    private static async Task<int> ShowOneAsync(Invocation run, ClusterView cluster)
    {
        // The pods are read after the status, because only newer information can show that the status is out of date.
        Task<JsonNode?> snapshots = run.Kubectl.FindAsync(ClusterView.Snapshots);
        JsonNode? pods = await run.Kubectl.FindAsync("pods", $"--selector={ClusterView.PodsOf(cluster.Name)}");
        DateTimeOffset now = DateTimeOffset.UtcNow;
        var health = new ClusterHealth(cluster, pods, await snapshots, now);
        if (run.WantsData)
            run.WriteData(StatusFacts.Of(health));
        else
            new StatusScreen(run.Screen, cluster, now) { IsVerbose = run.Of(Verbose) }.Write(pods, await snapshots);
        return health.NeedsAttention ? ExitNeedsAttention : 0;
    }

    private static int ShowAll(Invocation run, ClusterHealth[] fleet)
    {
        if (run.WantsData)
            run.WriteData(JsonPaths.Nest("items", JsonPaths.ArrayOf(fleet, StatusFacts.Of)));
        else
            new FleetScreen(run.Screen, DateTimeOffset.UtcNow).Write(fleet);
        return fleet.Any(each => each.NeedsAttention) ? ExitNeedsAttention : 0;
    }

    private static async Task<string> DescribeAbsenceAsync(Invocation run)
    {
        string sought = run.Of(Selector) is { } selector ? $"KvCluster that matches {selector}" : "KvCluster";
        return run.Of(Everywhere)
            ? $"no namespace has a {sought}"
            : $"the namespace {await run.Kubectl.ResolveNamespaceAsync()} has no {sought}. Choose another with " +
                "--namespace, or all with --all-namespaces";
    }
}
