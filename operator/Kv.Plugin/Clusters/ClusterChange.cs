using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Changes a KvCluster as a manifest could, and shows the operator's progress.</summary>
internal sealed record ClusterChange(Kubectl Kubectl, Screen Screen, string Name)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan OutageMax = TimeSpan.FromSeconds(30);

    public bool IsConfirmed { get; init; }

    public TimeSpan Timeout { get; init; }

    /// <summary>Tells the cluster from one of the same name at another site.</summary>
    public string Title => Name + Kubectl.Place;

    public Task<ClusterView> ReadAsync() => ClusterView.ReadAsync(Kubectl, Name);

    public async Task<ClusterView> ReadUnpausedAsync() =>
        await ReadAsync() is var cluster && cluster.Spec.IsTrue("paused")
        ? throw new PluginException($"{Title} is paused, so the operator would not act. Set spec.paused to false")
        : cluster;

    public Task ConfirmAsync() => IsConfirmed ? Task.CompletedTask : Screen.ConfirmAsync(Name, Kubectl.Interrupted);

    public Task PatchAsync(JsonObject patch) =>
        Kubectl.RunAsync("patch", $"{ClusterView.Resource}/{Name}", "--type=merge", $"--patch={patch.ToJsonString()}");

    /// <param name="value">Null removes the annotation. A removal is sent even after Ctrl-C.</param>
    public Task AnnotateAsync(string name, string? value) =>
        (value is null ? this with { Kubectl = Kubectl with { Interrupted = default } } : this).PatchAsync(
            JsonPaths.Nest("metadata.annotations", new JsonObject { [$"kvoperator.io/{name}"] = value }));

    public async Task<ClusterView> FollowAsync(Func<ClusterView, bool> isDone) => new(
        await FollowAsync($"{ClusterView.Resource}/{Name}", json => isDone(new ClusterView(json)), "status.message"),
        Kubectl);

    /// <summary>Waits for an object, and prints the text at a path whenever it changes.</summary>
    public Task<JsonNode> FollowAsync(string entity, Func<JsonNode, bool> isDone, string path) =>
        FollowAsync(entity, [entity], isDone, path);

    /// <param name="query">The arguments of kubectl get that show how far the entity is.</param>
    public async Task<JsonNode> FollowAsync(
        string entity, string[] query, Func<JsonNode, bool> isDone, string path = "status.message")
    {
        var clock = Stopwatch.StartNew();
        (TimeSpan answered, string? shown) = (TimeSpan.Zero, null);
        while (clock.Elapsed < Timeout)
        {
            bool mayFail = clock.Elapsed - answered < OutageMax;
            if ((mayFail ? await Kubectl.FindAsync(query) : await Kubectl.GetAsync(query)) is { } json)
            {
                answered = clock.Elapsed;
                if (isDone(json))
                    return json;
                bool isStale = json.Number("status.observedGeneration") < json.Number("metadata.generation");
                if (!isStale && json.Text(path) is { Length: > 0 } text && text != shown)
                    Screen.Fact($"[{clock.Elapsed:hh\\:mm\\:ss}]", shown = text);
            }

            await Task.Delay(Interval, Kubectl.Interrupted);
        }

        throw new PluginException(
            $"{entity} is not done after {Screen.Age(Timeout)}{(shown is null ? "" : $" ({shown.TrimEnd('.')})")}. " +
            $"To see what the operator does, run kubectl kv status {Title}");
    }
}
