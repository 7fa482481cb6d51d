using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Commands;

/// <summary>Moves a cluster to its standby. The two operators decide which site may write. This command carries two
/// values from the standby's KvRestore to the source, calls off a switchover that takes too long, and hibernates the
/// replaced source. It can be interrupted and run again at any point.</summary>
internal sealed class SiteCommands(ClusterChange source, ClusterChange standby)
{
    private static readonly Option<string?> ToContext = Invocation.Text("--to-context", "the standby's context");
    private static readonly Option<string?> ToNamespace = Invocation.Text("--to-namespace", "the standby's namespace");
    private static readonly Option<string?> ToCluster = Invocation.Text("--to-cluster", "the standby's name");
    private static readonly Option<bool> CallOff = Flag("--call-off", "end a switchover that has not promoted yet");
    private static readonly Option<bool> Force = Flag("--force", "the source is lost; its last writes may be too");
    private static readonly Option<bool> Drill = Flag("--drill", "only try the promotion, and leave the source alone");

    private static readonly Option<int> Seconds = new("--call-off-after")
    {
        Description = "seconds after which the switchover is called off, unless the standby has matched the seal",
        DefaultValueFactory = _ => 120,
    };

    public static Subcommand[] All { get; } =
    [
        Subcommand.Of(
            "switchover",
            "Moves a cluster to its standby without losing a write",
            [
                Invocation.Cluster, ToContext, ToNamespace, ToCluster, CallOff, Seconds, Invocation.Yes,
                Invocation.Minutes,
            ],
            run => new SiteCommands(run.Change, StandbyOf(run)).RunAsync(run.Of(CallOff), run.Of(Seconds))),
        Subcommand.Of(
            "promote",
            "Promotes a standby without its source",
            [Invocation.Cluster, Force, Drill, Invocation.Yes, Invocation.Minutes],
            run => run.Of(Force) == run.Of(Drill)
                ? throw new PluginException("pass --force or --drill. If the source runs, use kubectl kv switchover")
                : RestoreInPlace.RunAsync(run, From(run.Of(Force) ? "Forced" : "Drill"), newRevision: null)),
    ];

    private static Option<bool> Flag(string name, string description) => new(name) { Description = description };

    private static JsonObject From(string mode) => JsonPaths.Nest("standby.mode", mode);

    private static string[] RequestOf(JsonNode? restore) => restore.Text("status.plan.sealRequest").Split('/');

    private static bool IsDecided(JsonNode restore) => restore.Text("status.phase") != RestoreInPlace.Awaiting;

    // kubectl takes the last of two --context flags.
    private static ClusterChange StandbyOf(Invocation run) => run.Change with
    {
        Name = run.Of(ToCluster) ?? run.Name,
        Kubectl = run.Kubectl with
        {
            Flags = run.Of(ToContext) is { } other ? [.. run.Kubectl.Flags, $"--context={other}"] : run.Kubectl.Flags,
            Namespace = run.Of(ToNamespace) ?? run.Kubectl.Namespace,
        },
    };

    private async Task<int> RunAsync(bool callsOff, int seconds)
    {
        ClusterView from = await source.ReadUnpausedAsync();
        JsonNode? restore = await FindAsync(from);
        if (restore is null && callsOff)
            throw new PluginException($"no switchover is under way, and {source.Title} has no seal");
        string entity = restore is null ? await CreateAsync(from) : $"{ClusterView.Restores}/{restore.Name()}";
        string? failure = callsOff ? null : await TrySwitchAsync(entity, TimeSpan.FromSeconds(seconds));
        if (callsOff && restore.Text("status.phase") is "Switching" or "Done")
        {
            standby.Screen.Line("It is too late to call the switchover off. Mend what the standby reports.", Tone.Bad);
        }
        else if (callsOff || failure is not null)
        {
            standby.Screen.Line($"{failure} Calling the switchover off.".TrimStart(), Tone.Bad);
            await PatchAsync(entity, "spec.callOff", true);
        }

        restore = await standby.FollowAsync(entity, RestoreInPlace.HasEnded, "status.message");
        if (restore.Text("status.unsealKey") is { Length: > 0 } key)
        {
            await LiftAsync(key, RequestOf(restore)[1]);
            return callsOff ? 0 : throw new PluginException(failure ?? restore.Text("status.message"));
        }

        if (restore.Text("status.phase") != "Done")
            throw new PluginException($"{restore.Text("status.message")} The source stays sealed");

        // A sealed cluster still answers reads, and would keep its watchers waiting.
        standby.Screen.Line("The standby serves now. Move the clients to it. The source hibernates.", Tone.Strong);
        await source.AnnotateAsync("hibernate-without-snapshot", "true");
        await source.PatchAsync(JsonPaths.Nest("spec.hibernated", true));
        await standby.FollowAsync(each => each.IsUp);
        standby.Screen.Line($"{standby.Name} is ready.", Tone.Good);
        return callsOff ? throw new PluginException("it was too late to call the switchover off") : 0;
    }

    /// <summary>Finds the KvRestore of an interrupted run: the one whose seal the source has, or a confirmed one.
    /// </summary>
    private async Task<JsonNode?> FindAsync(ClusterView from)
    {
        JsonNode[] all =
        [
            .. (await standby.Kubectl.GetAsync(ClusterView.Restores)).Items("items").Where(each =>
                each.Text("spec.cluster") == standby.Name && RequestOf(each) is [var id, _, _] &&
                id == from.Status.Text("clusterId")),
        ];
        string seal = from.Status.Text("seal.id");
        if (from.Status.Text("seal.step") is not ("Sealing" or "Sealed"))
            return Array.Find(all, it => !IsDecided(it) && it.Text("spec.confirm") == it.Text("status.plan.id"));
        if (Array.Find(all, each => RequestOf(each)[1] == seal) is { } found)
            return found;
        await RequireUnpromotedAsync();
        throw new PluginException(
            $"{source.Title} has the seal {seal}, but {standby.Title} has no KvRestore for it. Check that this " +
            "is the right standby. Only if no standby was or will be promoted with that seal, lift it with " +
            $"kubectl annotate --overwrite kvc/{source.Title} kvoperator.io/unseal=force-{seal}");
    }

    private async Task<string> CreateAsync(ClusterView from)
    {
        ClusterView to = await standby.ReadUnpausedAsync();
        if (from.Status.Text("clusterId") == "")
            throw new PluginException($"{from.Arguments} does not serve. Name the source first, and then the standby");
        if (to.Status.Text("standby.sourceId") == "" && to.Says("Following", "False"))
            throw new PluginException($"{to.Arguments} does not follow. {to.Condition("Following").Text("message")}");
        if (to.Status.Text("standby.sourceId") != from.Status.Text("clusterId"))
        {
            throw new PluginException(
                $"{to.Arguments} is not a standby with data of the cluster {from.Status.Text("clusterId")}. Check " +
                "--to-context, --to-namespace and --to-cluster");
        }

        source.Screen.Line($"From {source.Title} to {standby.Title}", Tone.Strong);
        return $"{ClusterView.Restores}/{(await RestoreInPlace.BeginAsync(standby, From("Switchover"), null)).Name()}";
    }

    /// <returns>Why the switchover should be called off; null once the standby has decided.</returns>
    private async Task<string?> TrySwitchAsync(string entity, TimeSpan limit)
    {
        try
        {
            JsonNode restore = await standby.Kubectl.GetAsync(entity);
            if (IsDecided(restore))
                return null;
            source.Screen.Line("If this command is interrupted, run it again, with or without --call-off.");
            await source.AnnotateAsync("seal", restore.Text("status.plan.sealRequest"));
            ClusterView from = await (source with { Timeout = limit }).FollowAsync(each =>
                each.Status.Text("seal.id") == RequestOf(restore)[1] && each.Status.Text("seal.step") != "Sealing");
            if (from.Status.Text("seal.step") != "Sealed")
                return $"The source was not sealed. {from.Status.Text("seal.message")}";
            source.Screen.Line("The source is sealed, and accepts no writes.", Tone.Strong);
            await (standby with { Timeout = limit }).FollowAsync(entity, IsDecided, "status.message");
            return null;
        }
        catch (PluginException failure)
        {
            return $"{failure.Message}.";
        }
    }

    private async Task RequireUnpromotedAsync()
    {
        JsonNode to = await standby.Kubectl.GetAsync($"{ClusterView.Resource}/{standby.Name}");
        if (to.Text("status.clusterId") != "" || to.At("status.recovery") is not null)
            throw new PluginException("the standby has been promoted since, so the source stays sealed. Hibernate it");
    }

    private async Task LiftAsync(string key, string seal)
    {
        await RequireUnpromotedAsync();
        await source.AnnotateAsync("unseal", key);
        await source.FollowAsync(each => each.Status.Text("seal.step") is "Lifted" or "Refused" &&
            each.Status.Items("seal.calledOff").Any(id => id.Text() == seal));
        await source.AnnotateAsync("seal", null);
        source.Screen.Line($"The switchover is called off. {source.Name} accepts writes.", Tone.Good);
    }

    private Task<string> PatchAsync(string entity, string path, JsonNode value) => standby.Kubectl.RunAsync(
        "patch", entity, "--type=merge", $"--patch={JsonPaths.Nest(path, value).ToJsonString()}");
}
