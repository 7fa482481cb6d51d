using System.Diagnostics;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Kv.Operator.Api;
using Kv.Operator.Resources.ToolPods;
using Kv.Plugin.Clusters;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;
using Kv.Plugin.Sites;
using Kv.Primitives;

namespace Kv.Plugin.Commands;

/// <summary>Builds and runs a Job that executes <c>archive undo</c>, <c>history</c>, <c>lost-writes</c> or a dry run
/// of <c>restore</c>. The Job copies the settings of the archiver's pod, so that it can reach both the archive and the
/// cluster.</summary>
internal sealed class ArchiveJob(Invocation run, ClusterView cluster, JsonNode archiver, string command)
{
    private const string Container = "archiver";
    private const long WantedBytes = 1L << 30;

    /// <summary>After this many FailedCreate events, the Job's pod counts as rejected. Fewer events may only mean that
    /// a quota still counts the previous Job.</summary>
    private const int RefusalsMax = 3;

    private const int AttemptsMax = 3;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RefusedMax = TimeSpan.FromSeconds(12);
    private static readonly TimeSpan WithoutPodMax = TimeSpan.FromSeconds(45);

    /// <summary>How long to wait for the Job by default. The Job is deleted when the wait ends, so the wait must
    /// outlast the replay of a large database.</summary>
    private static readonly TimeSpan RunMax = TimeSpan.FromDays(1);

    /// <summary>The archiver's flags that the Job's commands do not have, and that are therefore not copied.</summary>
    private static readonly string[] ArchiverOnlyFlags =
    [
        "--owner", "--interval", "--keep-for", "--base-interval", "--held-log-bytes", "--listen",
        "--exit-after-failing", "--compress", "--recipient",
    ];

    // The memory limit of the Job's container. If it is null, the Job keeps the archiver's limit.
    private long? _memoryBytes;

    // The disk space for the replayed database, computed as the operator does for a trial restore. The Job requests
    // ephemeral storage only if this size exceeds WantedBytes.
    private long _scratchBytes =
        ((cluster.Members.Max(each => each.Number(MemberField.DbSize)) ?? 0) / 4 * 5) + (256L << 20);

    public ClusterView Cluster => cluster;

    // The dry run of a restore prints only a moment. It needs no encryption, and so works with earlier images too.
    private bool PrintsData => command != "restore";

    private string IdentitySecret { get; init; } = "";

    private EarlierCluster? Earlier { get; set; }

    /// <summary>Reads the cluster and its newest archiver pod, from which the Job is built.</summary>
    /// <param name="other">The archive to read. If it is null, the Job reads the cluster's own archive.</param>
    public static async Task<ArchiveJob> PrepareAsync(Invocation run, string command, SourceArchive? other = null)
    {
        ClusterView cluster = await run.Change.ReadAsync();
        JsonNode archiver = (await run.Kubectl.GetAsync("pods", $"-l{Names.Archiver}={run.Name}")).Items("items")
            .MaxBy(each => each.Time("metadata.creationTimestamp")) ??
            throw new PluginException(
                $"{run.Name} has no archiver pod, whose settings this command needs to read the archive. Check that " +
                "the cluster is running, and has spec.archive");
        other?.ApplyTo(archiver, ArchiverIn(archiver.At("spec")));
        var job = new ArchiveJob(run, cluster, archiver, command)
        {
            IdentitySecret = other?.IdentitySecret ?? cluster.IdentitySecret,
        };
        await job.ChooseMemoryAsync();
        return job;
    }

    /// <summary>Prepares a Job that reads the archive of the cluster that a promotion has replaced.</summary>
    public static async Task<ArchiveJob> PrepareAsync(Invocation run, string command, EarlierArchive earlier)
    {
        ArchiveJob job = await PrepareAsync(run, command, earlier.Location with { KeepsCluster = command == "undo" });
        job.Earlier = earlier.Cluster;
        return job;
    }

    /// <summary>Raises the Job's memory limit as far as the namespace's LimitRanges allow, because a replay needs more
    /// memory than the archiver's default limit. The limit grows with the database, because the index of many small
    /// keys can be as large as the database.</summary>
    private async Task ChooseMemoryAsync()
    {
        JsonNode container = ArchiverIn(archiver.At("spec"));
        if (cluster.Spec.At(SpecField.ArchiveResources) is not null || container.At("resources.limits") is null)
            return;
        decimal? request = QuantityText.Parse(container.Text("resources.requests.memory"));
        JsonNode[] ranges = (await run.Kubectl.FindAsync("limitranges")).Items("items");
        decimal? most = ranges.SelectMany(each => each.Items("spec.limits"))
            .SelectMany(each => new[]
            {
                QuantityText.Parse(each.Text("max.memory")),
                QuantityText.Parse(each.Text("maxLimitRequestRatio.memory")) * request,
            })
            .Append(Math.Max(WantedBytes, _scratchBytes >> 20 << 20)).Min();
        _memoryBytes = most <= QuantityText.Parse(container.Text("resources.limits.memory")) ? null : (long?)most;
    }

    /// <param name="key">The key for which the Job encrypts its output; null for plain output.</param>
    public JsonObject Build(string[] flags, ECDiffieHellman? key = null)
    {
        JsonObject pod = archiver["spec"]!.DeepClone().AsObject();
        JsonNode container = ContainerOf(pod, flags, key);
        string[] mounted = [.. container.Items("volumeMounts").Select(each => each.Text("name"))];
        pod["volumes"] = JsonPaths.CopyOf(pod.Items("volumes").Where(each => mounted.Contains(each.Text("name"))));
        (pod["containers"], pod["restartPolicy"]) = (new JsonArray(container), "Never");

        // The init containers are dropped, because admission webhooks inject theirs again. The pod stays on the
        // archiver's node only if the archive is on a PVC, because a ReadWriteOnce volume can be shared only within one
        // node.
        pod.Remove("initContainers");
        if (cluster.ArchiveDestination.At(DestinationField.Claim) is null)
            pod.Remove("nodeName");
        JsonObject labels = archiver.At("metadata.labels")!.DeepClone().AsObject();
        labels.Remove(Names.Archiver);
        JsonObject metadata = JsonPaths.Nest("labels", labels);
        var template = new JsonObject { ["metadata"] = metadata, ["spec"] = pod };
        ToolPodRules.Apply(template, cluster.PodAnnotations());

        // A replay can take hours, so node autoscalers should wait for it, unless spec.podMetadata says otherwise.
        JsonNode annotations = metadata["annotations"] ??= new JsonObject();
        annotations[ToolPodRules.SafeToEvict] ??= "false";
        annotations[ToolPodRules.DoNotDisrupt] ??= "true";
        return new JsonObject
        {
            ["apiVersion"] = "batch/v1",
            ["kind"] = "Job",
            ["metadata"] =
                new JsonObject { ["generateName"] = $"{cluster.Name}-{command}-", ["namespace"] = cluster.Namespace },
            ["spec"] = new JsonObject
            {
                ["backoffLimit"] = 0,
                ["ttlSecondsAfterFinished"] = 3600,
                ["template"] = template,
            },
        };
    }

    /// <summary>Runs the Job to its end. The Job is then deleted, because its arguments can name a key.</summary>
    /// <param name="isComplete">Returns whether a log contains the whole result.</param>
    public async Task<JobOutcome> RunAsync(string[] flags, Func<string, bool> isComplete)
    {
        // A Job that writes is not retried, because a repeated undo would report its own writes as conflicts.
        bool writes = flags.Any(flag => flag.StartsWith("--apply=", StringComparison.Ordinal));
        for (int attempt = 1; ; attempt++)
        {
            if (await TryRunAsync(flags, isComplete) is { } result)
                return result;
            if (writes || attempt == AttemptsMax)
                return new JobOutcome("", new JobError("its pod was evicted or deleted"));
            Screen.Note("The Job's pod was evicted or deleted. Trying again.");
        }
    }

    /// <summary>Runs the Job once. If the namespace refuses the Job's pod, this tries again with fewer resources.
    /// Returns null if the pod was evicted or deleted.</summary>
    private async Task<JobOutcome?> TryRunAsync(string[] flags, Func<string, bool> isComplete)
    {
        using ECDiffieHellman key = EncryptedLog.CreateKey();
        string name = (await run.Kubectl.CreateAsync(Build(flags, PrintsData ? key : null))).Name();
        string? refusal;
        try
        {
            refusal = await WaitForPodAsync(name);
            if (refusal is null)
                return await FinishAsync(name, key, isComplete);
        }
        finally
        {
            await (run.Kubectl with { Interrupted = default })
                .RunAsync("delete", $"job/{name}", "--wait=false", "--ignore-not-found");
        }

        if (_scratchBytes > WantedBytes)
        {
            Screen.Note($"The pod was refused: {refusal}. Trying again with the resources for a small database.");
            _scratchBytes = 0;
            await ChooseMemoryAsync();
            return await TryRunAsync(flags, isComplete);
        }

        if (_memoryBytes is null)
            throw new PluginException($"the Job cannot create its pod, and has written nothing: {refusal}");

        // Retry with the archiver's own memory limit, which the namespace is known to admit.
        Screen.Note($"The pod was refused: {refusal}. Trying again with the archiver's memory limit.");
        _memoryBytes = null;
        return await TryRunAsync(flags, isComplete);
    }

    /// <summary>Waits for the Job's pod to start. Returns the cause if the Job cannot create its pod. Returns null once
    /// the pod has started, or if the pod is already lost.</summary>
    private async Task<string?> WaitForPodAsync(string name)
    {
        var clock = Stopwatch.StartNew();
        for (string shown = ""; clock.Elapsed < run.Change.Timeout; await Task.Delay(Interval, run.Interrupted))
        {
            if (await FindPodAsync(name) is { } pod)
            {
                if (pod.Text("status.phase") is not ("" or "Pending"))
                    return null;
                if (ProblemOf(pod) is { Length: > 0 } problem && problem != shown)
                    Screen.Note($"The Job's pod cannot start yet: {shown = problem}");
                continue;
            }

            if ((await run.Kubectl.FindAsync($"job/{name}")).Number("status.failed") > 0)
                return null;
            JsonNode[] refusals = (await run.Kubectl.FindAsync(
                "events", $"--field-selector=involvedObject.name={name},reason=FailedCreate")).Items("items");
            bool isLasting = refusals.Sum(each => each.Number("count") ?? 1) >= RefusalsMax;
            if (refusals is [.., var last] && (isLasting || clock.Elapsed > RefusedMax))
                return last.Text("message").TrimEnd('.');
            if (clock.Elapsed > WithoutPodMax && await GetPodAsync(name) is null)
                return "Kubernetes reports no cause. Check the namespace's LimitRanges, quotas and admission policies";
        }

        throw new PluginException($"the pod of job/{name} has not started within --wait-minutes");
    }

    private async Task<JobOutcome?> FinishAsync(string name, ECDiffieHellman key, Func<string, bool> isComplete)
    {
        JsonNode? pod = await WaitForEndAsync(name);
        if (pod is null || WasTakenAway(pod))
            return null;
        string output = await run.Kubectl.RunAsync("logs", $"job/{name}", $"--container={Container}");
        if (output.Contains(EncryptedLog.Flag, StringComparison.Ordinal))
        {
            throw new PluginException(
                $"the image of {cluster.Name} cannot encrypt the result of {command}, and viewers of the namespace " +
                "could read it in the Job's log. Upgrade the cluster to release 11.0.0 or later");
        }

        output = EncryptedLog.Decrypt(output, key);
        JsonNode? ended = EndOf(pod);
        JobError? failure = isComplete(output) ? null : ErrorOf(ended, output, key);
        return new JobOutcome(output, failure) { ExitCode = ended.Number("exitCode") };
    }

    /// <param name="ended">The state of the Job's container, which has the termination message.</param>
    private JobError ErrorOf(JsonNode? ended, string log, ECDiffieHellman key)
    {
        if (ended.Text("reason") == "OOMKilled")
            return new JobError("it ran out of memory. Set a higher limit in spec.archive.resources");
        JsonNode? message = UndoOutput.TryParse(EncryptedLog.Decrypt(ended.Text("message"), key));
        string error = message.At("error")?.Text() ?? new UndoOutput(log).OtherText;
        if (error == "")
            return new JobError($"it ended without a result ({ended.Text("reason")})");

        // The Job's error suggests the flag --identity. The plugin has no such flag, because it passes the key through
        // a Secret, so the error is reworded.
        if (error.Contains("--identity", StringComparison.Ordinal))
        {
            return new JobError(
                $"the archive is encrypted. Create the Secret {IdentitySecret}, and put the private key into its " +
                "entry named identity");
        }

        return new JobError(error) { MayBeInOlderArchive = message.Text("reason") == nameof(JobFailure.NotInArchive) };
    }

    /// <summary>Waits until the Job's main container has ended. The Job's own status does not help, because a Job never
    /// completes while an injected sidecar runs.</summary>
    /// <returns>The Job's pod, or null if the pod no longer exists.</returns>
    private async Task<JsonNode?> WaitForEndAsync(string name)
    {
        ClusterChange patient = run.IsGiven(Invocation.Minutes) ? run.Change : run.Change with { Timeout = RunMax };
        JsonNode pods = await patient.FollowAsync(
            $"job/{name}", ["pods", $"--selector=job-name={name}"], list => list.Items("items").All(HasEnded));
        return pods.Items("items").FirstOrDefault();

        static bool HasEnded(JsonNode pod)
        {
            bool isFinished = pod.Text("status.phase") is "Succeeded" or "Failed";
            return isFinished || EndOf(pod) is not null || WasTakenAway(pod);
        }
    }

    private static JsonNode? EndOf(JsonNode pod) => pod.Items("status.containerStatuses")
        .FirstOrDefault(each => each.Text("name") == Container).At("state.terminated");

    private static bool WasTakenAway(JsonNode pod) =>
        pod.At("metadata.deletionTimestamp") is not null || pod.Text("status.reason") == "Evicted";

    private async Task<JsonNode?> FindPodAsync(string name) =>
        (await run.Kubectl.FindAsync("pods", $"--selector=job-name={name}")).Items("items").FirstOrDefault();

    // Unlike FindPodAsync, this throws if the API server is unreachable, so an outage is not reported as a rejection.
    private async Task<JsonNode?> GetPodAsync(string name) =>
        (await run.Kubectl.GetAsync("pods", $"--selector=job-name={name}")).Items("items").FirstOrDefault();

    private static string? ProblemOf(JsonNode pod) => pod.Items("status.conditions")
        .Where(each => each.Text("type") == "PodScheduled").Select(each => each.Text("message"))
        .Concat(pod.Items("status.containerStatuses").Select(each => each.Text("state.waiting.message")))
        .FirstOrDefault(text => text.Length > 0);

    private static JsonNode ArchiverIn(JsonNode? pod) =>
        pod.Items("containers").First(each => each.Text("name") == Container);

    private JsonObject ContainerOf(JsonNode pod, string[] flags, ECDiffieHellman? key)
    {
        JsonObject container = ArchiverIn(pod).DeepClone().AsObject();
        IEnumerable<string> kept = container.Items("args").Skip(2).Select(each => each.Text())
            .Where(flag => !ArchiverOnlyFlags.Contains(flag.Split('=')[0]))
            .Select(flag => flag.StartsWith("--to=", StringComparison.Ordinal) ? $"--from={flag[5..]}" : flag);

        // Each $ is doubled, because Kubernetes expands $(NAME) in a container's arguments.
        IEnumerable<string> escaped = flags.Select(flag => flag.Replace("$", "$$", StringComparison.Ordinal));
        string[] encryption = key is null ? [] : [EncryptedLog.Flag, EncryptedLog.PublicKeyOf(key)];
        string[] arguments = ["archive", command, .. encryption, .. kept, .. escaped];
        container["args"] = new JsonArray([.. arguments.Select(each => (JsonNode)each)]);
        container.Remove("ports");
        if (_memoryBytes is { } bytes)
            container.At("resources.limits")!["memory"] = bytes % (1 << 20) == 0 ? $"{bytes >> 20}Mi" : $"{bytes}";
        RequestScratch(container);
        JsonArray variables = (container["env"] ??= new JsonArray()).AsArray();
        variables.Add((JsonNode)new JsonObject { ["name"] = UndoOutput.FormatVariable, ["value"] = "json" });
        if (Earlier is not null)
            variables.Add((JsonNode)new JsonObject { ["name"] = EarlierCluster.Variable, ["value"] = $"{Earlier}" });

        // The Job always gets the private key, because older files may be encrypted even if new files are not.
        variables.Add(SecretVariable.Of("AGE_IDENTITY", IdentitySecret, "identity"));
        return container;
    }

    private void RequestScratch(JsonObject container)
    {
        const string Ephemeral = "ephemeral-storage";
        if (_scratchBytes <= WantedBytes || container.At($"resources.limits.{Ephemeral}") is not null)
            return;
        JsonNode resources = container["resources"] ??= new JsonObject();
        (resources["requests"] ??= new JsonObject())[Ephemeral] ??= $"{_scratchBytes >> 20}Mi";
    }
}
