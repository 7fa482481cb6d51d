using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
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

    public string Entity => $"{ClusterView.Resource}/{Name}";

    public Task<ClusterView> ReadAsync() => ClusterView.ReadAsync(Kubectl, Name);

    public async Task<ClusterView> ReadUnpausedAsync() =>
        await ReadAsync() is var cluster && cluster.Spec.IsTrue(SpecField.Paused)
        ? throw new PluginException($"{Title} is paused, so the operator would not act. Set spec.paused to false")
        : cluster;

    public Task ConfirmAsync() => IsConfirmed ? Task.CompletedTask : Screen.ConfirmAsync(Name, Kubectl.Interrupted);

    public Task PatchAsync(JsonObject patch) => Kubectl.PatchAsync(Entity, patch);

    /// <param name="value">Null removes the annotation. A removal is sent even after Ctrl-C.</param>
    public Task AnnotateAsync(string name, string? value) =>
        (value is null ? this with { Kubectl = Kubectl with { Interrupted = default } } : this).PatchAsync(
            JsonPaths.Nest("metadata.annotations", new JsonObject { [name] = value }));

    public Task<ClusterView> FollowAsync(Func<ClusterView, bool> isDone) =>
        FollowAsync(isDone, each => each.Status.Text(StatusField.Message));

    /// <param name="describe">The text to print whenever it changes.</param>
    public async Task<ClusterView> FollowAsync(Func<ClusterView, bool> isDone, Func<ClusterView, string> describe) =>
        new(await FollowAsync(Entity, [Entity], json => isDone(new(json)), json => describe(new(json))), Kubectl);

    /// <summary>Waits for the cluster, and returns false after a limit.</summary>
    /// <param name="describe">Null to print nothing.</param>
    public async Task<bool> HappensWithinAsync(
        TimeSpan limit, Func<ClusterView, bool> isDone, Func<ClusterView, string>? describe = null)
    {
        var clock = Stopwatch.StartNew();
        return isDone(await FollowAsync(each => isDone(each) || clock.Elapsed > limit, describe ?? (_ => "")));
    }

    /// <summary>Waits for an object, and prints the text at a path whenever it changes.</summary>
    public Task<JsonNode> FollowAsync(string entity, Func<JsonNode, bool> isDone, string path) =>
        FollowAsync(entity, [entity], isDone, json => json.Text(path));

    /// <param name="query">The arguments of kubectl get that show how far the entity is.</param>
    public async Task<JsonNode> FollowAsync(
        string entity, string[] query, Func<JsonNode, bool> isDone, Func<JsonNode, string>? describe = null)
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
                bool isStale = json.Number(ClusterField.ObservedGeneration) < json.Number("metadata.generation");
                if (!isStale && describe?.Invoke(json) is { Length: > 0 } text && text != shown)
                    Screen.Fact($"[{clock.Elapsed:hh\\:mm\\:ss}]", shown = text);
            }

            await Task.Delay(Interval, Kubectl.Interrupted);
        }

        throw new PluginException(
            $"{entity} is not done after {Screen.Age(Timeout)}{(shown is null ? "" : $" ({shown.TrimEnd('.')})")}. " +
            $"To see what the operator does, run kubectl kv status {Title}");
    }
}
