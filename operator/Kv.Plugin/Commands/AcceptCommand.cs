using System.CommandLine;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Resources.ToolPods;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>kv-node data accept</c> on a member's volume, in a pod that is modeled on the member's pod. The
/// cluster is paused meanwhile, so that the operator does not start the member. If something else starts the member,
/// file locks keep the two processes from using the data at once.</summary>
internal static class AcceptCommand
{
    private const string Container = "kv-node";

    private static readonly Argument<string> Damaged = Word("member", "the member whose data to keep");

    private static readonly Option<bool> LogOnly =
        new("--log-only") { Description = "trust the member's log, and let it fetch any peer's database" };

    public static Subcommand It { get; } = Subcommand.Of(
        "accept", "Takes a member's damaged data as it is, when no better copy exists",
        [Cluster, Damaged, LogOnly, Yes, Minutes], RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        string member = run.Of(Damaged)!;
        ClusterView cluster = await run.Change.ReadUnpausedAsync();
        JsonNode[] pods = (await run.Kubectl.GetAsync("pods", $"-l{ClusterView.PodsOf(run.Name)}")).Items("items");
        JsonNode pod = Array.Find(pods, each => each.Name() == member) ?? throw new PluginException(
            $"{member} is not one of the members' pods [{string.Join(", ", pods.Select(each => each.Name()))}]");
        if (pods.Any(MemberPods.IsReady))
        {
            throw new PluginException(
                $"{run.Name} serves, so it has a better copy of the data, and no damage needs to be accepted. A " +
                "damaged member repairs itself from that copy, or the operator replaces the member");
        }

        run.Screen.Line(
            run.Of(LogOnly)
                ? $"{member} will vote with its log as it is. If the end of that log is missing, acknowledged writes " +
                    "may be lost."
                : $"{member} will keep its data with the damage, and the other members may copy it. Values may be " +
                    "wrong, and the latest writes may be lost. A backup may be the better choice.",
            Tone.Warning);
        await run.Change.ConfirmAsync();
        ClusterChange always = run.Change with { Kubectl = run.Kubectl with { Interrupted = default } };
        try
        {
            await run.Change.PatchAsync(JsonPaths.Nest(ClusterField.Paused, true));
            await run.Change.FollowAsync(each => each.IsObserved);
            await run.Kubectl.RunAsync("delete", $"pod/{member}", "--ignore-not-found");
            string said = await AcceptAsync(run, always.Kubectl, PodLike(pod, cluster, run.Of(LogOnly)));
            run.Screen.Line(said);
            await RecordAsync(run, cluster.Json, $"kubectl kv accept was run for {member}: {said}");
        }
        finally
        {
            await always.PatchAsync(JsonPaths.Nest(ClusterField.Paused, false));
        }

        run.Screen.Line($"{member} starts again. To follow it, run {cluster.StatusCommand}", Tone.Good);
        return 0;
    }

    private static async Task<string> AcceptAsync(Invocation run, Kubectl always, JsonNode manifest)
    {
        string pod = $"pod/{(await always.CreateAsync(manifest)).Name()}";
        try
        {
            run.Screen.Line($"Waiting for {pod}. {run.Name} is paused meanwhile.");
            JsonNode ended = await run.Change.FollowAsync(
                pod, each => ExitCodeOf(each) is not null || each.Text("status.phase") == "Failed", "status.message");
            string said = (await run.Kubectl.RunAsync("logs", pod, $"--container={Container}")).Trim();
            return ExitCodeOf(ended) == 0 ? said : throw new PluginException($"{pod} has failed. {said}");
        }
        finally
        {
            await always.RunAsync("delete", pod, "--ignore-not-found", "--wait=false");
        }
    }

    private static async Task RecordAsync(Invocation run, JsonNode cluster, string message)
    {
        var subject = new JsonObject { ["apiVersion"] = cluster.Text("apiVersion"), ["kind"] = cluster.Text("kind") };
        foreach (string field in (string[])["name", "namespace", "uid"])
            subject[field] = cluster.Text($"metadata.{field}");
        try
        {
            await run.Kubectl.CreateAsync(new JsonObject
            {
                ["apiVersion"] = "v1",
                ["kind"] = "Event",
                ["metadata"] = new JsonObject { ["generateName"] = $"{run.Name}-accept-" },
                ["involvedObject"] = subject,
                ["type"] = "Warning",
                ["reason"] = "DamageAccepted",
                ["message"] = message,
                ["source"] = new JsonObject { ["component"] = "kubectl-kv" },
                ["firstTimestamp"] = $"{TimeProvider.System.GetUtcNow():s}Z",
                ["lastTimestamp"] = $"{TimeProvider.System.GetUtcNow():s}Z",
            });
        }
        catch (PluginException exception)
        {
            run.Screen.Line($"The event that records this could not be created: {exception.Message}", Tone.Warning);
        }
    }

    private static long? ExitCodeOf(JsonNode pod) => pod.Items("status.containerStatuses")
        .FirstOrDefault(each => each.Text("name") == Container).Number("state.terminated.exitCode");

    internal static JsonObject PodLike(JsonNode member, ClusterView cluster, bool isLogOnly)
    {
        JsonObject spec = member["spec"]!.DeepClone().AsObject();
        JsonObject node = spec.Items("containers").First(each => each.Text("name") == Container).DeepClone().AsObject();
        string[] flags = [.. node.Items("args").Select(each => each.Text())];
        string[] arguments = ["data", "accept", ValueOf("--data-dir="), .. isLogOnly ? new[] { LogOnly.Name } : []];
        node["args"] = new JsonArray([.. arguments.Select(each => (JsonNode)each)]);

        // These settings are passed as environment variables, because an image of an earlier release would refuse them
        // as flags.
        Set("KV_WAL_DIR", ValueOf("--wal-dir="));
        JsonNode? status = Array.Find(cluster.Members, each => each.Text(MemberField.Name) == member.Name());
        if (status.Text(MemberField.Id) is { Length: > 0 } id)
            Set("KV_IDS", $"{cluster.Id}/{id}");

        foreach (string field in (string[])["startupProbe", "livenessProbe", "readinessProbe", "ports"])
            node.Remove(field);
        foreach (string field in (string[])["initContainers", "ephemeralContainers", "hostname", "subdomain"])
            spec.Remove(field);
        (spec["containers"], spec["restartPolicy"]) = (new JsonArray(node), "Never");

        // The pod keeps the member's labels, because admission policies may require them. Only the labels by which
        // Services and the operator recognize a member are changed or removed.
        JsonObject labels = member.At("metadata.labels")!.DeepClone().AsObject();
        labels[Names.AppName] = "kv-accept";
        foreach (string name in (string[])[Names.Cluster, Names.Member, Names.Serving])
            labels.Remove(name);
        var pod = new JsonObject
        {
            ["apiVersion"] = "v1",
            ["kind"] = "Pod",
            ["metadata"] = new JsonObject
            {
                ["generateName"] = $"{member.Name()}-accept-",
                ["labels"] = labels,
            },
            ["spec"] = spec,
        };
        ToolPodRules.Apply(pod, cluster.PodAnnotations());
        return pod;

        string ValueOf(string flag) =>
            Array.Find(flags, each => each.StartsWith(flag, StringComparison.Ordinal))?[flag.Length..] ?? "";

        void Set(string name, string value) =>
            node["env"]!.AsArray().Add((JsonNode)new JsonObject { ["name"] = name, ["value"] = value });
    }
}
