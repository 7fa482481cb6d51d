using System.CommandLine;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Kv.Plugin.Clusters;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using static Kv.Plugin.Commands.Invocation;

namespace Kv.Plugin.Commands;

/// <summary>Runs <c>archive undo</c> in two Jobs: one lists the changes, and one writes them. They have the settings
/// of the archiver's pod, so they can reach both the archive and the cluster.</summary>
internal static partial class UndoCommand
{
    private const int ExitConflicts = 3;

    /// <summary>The flags that only the archiver has.</summary>
    private static readonly string[] Dropped =
    [
        "--owner", "--interval", "--keep-for", "--base-interval", "--held-log-bytes", "--listen",
        "--exit-after-failing", "--compress", "--recipient",
    ];

    private static readonly Option<string> Prefix = new("--prefix") { Description = "of the keys", Required = true };
    private static readonly Option<string?> Match = Text("--match", "only keys that contain this regular expression");
    private static readonly Option<bool> Deletes = new("--delete-new") { Description = "also delete newer keys" };
    private static readonly Option<bool> Prints = new("--print") { Description = "only print the first Job" };

    public static Subcommand It { get; } = Subcommand.Of(
        "undo",
        "Gives the keys of a prefix their earlier values, and keeps all other writes",
        [Cluster, Prefix, .. ArchiveMoment.Options, Match, Deletes, Prints, Yes, Minutes],
        RunAsync);

    private static async Task<int> RunAsync(Invocation run)
    {
        if (ArchiveMoment.Read(run) is not { } moment || moment is { Time: null, Revision: null, DeletedKey: null })
            throw new PluginException("name a time or a revision with --to, or a key with --before-deletion-of");
        ClusterView cluster = await run.Change.ReadAsync();
        JsonNode archiver = (await run.Kubectl.GetAsync("pods", $"-lkvoperator.io/archiver={run.Name}")).Items("items")
            .MaxBy(each => each.Time("metadata.creationTimestamp")) ??
            throw new PluginException($"{run.Name} has no archiver. An undo needs spec.archive, and a running cluster");
        string[] flags =
        [
            $"--prefix={run.Of(Prefix)}", $"--match={run.Of(Match) ?? "^"}", $"--delete-new={run.Of(Deletes)}",
            .. moment.Flags,
        ];
        if (run.Of(Prints))
        {
            run.Screen.Raw(JobOf(cluster, archiver, flags).ToString());
            return 0;
        }

        run.Screen.Line("Replaying the archive in a Job. The cluster does not change yet.");
        string listing = await RunJobAsync(run, JobOf(cluster, archiver, flags));
        if (Summary().Match(listing) is not { Success: true } summary)
            throw new PluginException("the Job has failed");
        if (summary.Groups[1].Value == "no key differs")
            return 0;
        run.Screen.Line("The present values of the keys marked update or delete will be lost.", Tone.Bad);
        await run.Change.ConfirmAsync();
        string result = await RunJobAsync(run, JobOf(cluster, archiver, [.. flags, summary.Groups[2].Value]));
        return Done().Match(result) is { Success: true } done
            ? done.Value.Contains("conflict", StringComparison.Ordinal) ? ExitConflicts : 0
            : throw new PluginException("the Job has failed, perhaps after it wrote some keys. Run the undo again");
    }

    /// <returns>The Job's output. The Job is deleted, because that output names keys.</returns>
    private static async Task<string> RunJobAsync(Invocation run, JsonObject job)
    {
        string name = $"job/{(await run.Kubectl.CreateAsync(job)).Name()}";
        try
        {
            await run.Change.FollowAsync(
                name,
                each => each.Number("status.succeeded") > 0 || each.Number("status.failed") > 0, "status.message");
            string output = await run.Kubectl.RunAsync("logs", name);
            foreach (string line in output.TrimEnd().Split('\n'))
                run.Screen.Line(line.StartsWith('#') ? line.Split(" Nothing was written")[0] : line);
            return output;
        }
        finally
        {
            await (run.Kubectl with { Interrupted = default }).RunAsync("delete", name, "--wait=false");
        }
    }

    private static JsonObject JobOf(ClusterView cluster, JsonNode archiver, string[] flags)
    {
        JsonObject pod = archiver["spec"]!.DeepClone().AsObject();
        JsonNode container = ContainerOf(cluster, pod, flags);
        string[] mounted = [.. container.Items("volumeMounts").Select(each => each.Text("name"))];
        pod["volumes"] = JsonPaths.CopyOf(pod.Items("volumes").Where(each => mounted.Contains(each.Text("name"))));
        (pod["containers"], pod["restartPolicy"]) = (new JsonArray(container), "Never");

        // Admission adds its containers again. A ReadWriteOnce volume can be shared only on one node.
        pod.Remove("initContainers");
        if (cluster.Spec.At("archive.destination.persistentVolumeClaim") is null)
            pod.Remove("nodeName");
        JsonObject labels = archiver.At("metadata.labels")!.DeepClone().AsObject();
        labels.Remove("kvoperator.io/archiver");
        return new JsonObject
        {
            ["apiVersion"] = "batch/v1",
            ["kind"] = "Job",
            ["metadata"] =
                new JsonObject { ["generateName"] = $"{cluster.Name}-undo-", ["namespace"] = cluster.Namespace },
            ["spec"] = new JsonObject
            {
                ["backoffLimit"] = 0,
                ["ttlSecondsAfterFinished"] = 3600,
                ["template"] = new JsonObject { ["metadata"] = JsonPaths.Nest("labels", labels), ["spec"] = pod },
            },
        };
    }

    private static JsonObject ContainerOf(ClusterView cluster, JsonNode pod, string[] flags)
    {
        JsonObject container =
            pod.Items("containers").First(each => each.Text("name") == "archiver").DeepClone().AsObject();
        IEnumerable<string> kept = container.Items("args").Skip(2).Select(each => each.Text())
            .Where(flag => !Dropped.Contains(flag.Split('=')[0]))
            .Select(flag => flag.StartsWith("--to=", StringComparison.Ordinal) ? $"--from={flag[5..]}" : flag);

        // Kubernetes expands $(NAME) in arguments.
        string[] arguments =
            ["archive", "undo", .. kept, .. flags.Select(flag => flag.Replace("$", "$$", StringComparison.Ordinal))];
        container["args"] = new JsonArray([.. arguments.Select(each => (JsonNode)each)]);
        container.Remove("ports");
        if (cluster.Spec.At("archive.resources") is null && container.At("resources.limits") is JsonObject limits)
            limits["memory"] = "1Gi";
        if (cluster.Spec.At("archive.destination.encryption") is not null)
        {
            string secret = ArchiveMoment.IdentityOf(cluster);
            var key = new JsonObject { ["name"] = secret, ["key"] = "identity", ["optional"] = true };
            JsonNode variable = JsonPaths.Nest("valueFrom.secretKeyRef", key);
            variable["name"] = "AGE_IDENTITY";
            container["env"]!.AsArray().Add(variable);
        }

        return container;
    }

    [GeneratedRegex(@"^# (.*)\. Nothing was written\. To write it, add (--apply=\d+)$", RegexOptions.Multiline)]
    private static partial Regex Summary();

    [GeneratedRegex("^# done: .*", RegexOptions.Multiline)]
    private static partial Regex Done();
}
