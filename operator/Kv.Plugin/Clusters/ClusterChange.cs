using System.Diagnostics;
using System.Text.Json.Nodes;
using Kv.Plugin.Fields;
using Kv.Plugin.Kube;
using Kv.Plugin.Screens;

namespace Kv.Plugin.Clusters;

/// <summary>Changes a KvCluster only in ways that a manifest could too, and then shows the operator's
/// progress.</summary>
internal sealed record ClusterChange(Kubectl Kubectl, Screen Screen, string Name)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan OutageMax = TimeSpan.FromSeconds(30);

    public bool IsConfirmed { get; init; }

    public bool IsVerbose { get; init; }

    public TimeSpan Timeout { get; init; }

    /// <summary>The cluster's name, with the flags and the namespace that the user gave. Messages use this text
    /// because another site may have a cluster of the same name.</summary>
    public string Title => Name + Kubectl.Place;

    public string Entity => $"{ClusterView.Resource}/{Name}";

    public Task<ClusterView> ReadAsync() => ClusterView.ReadAsync(Kubectl, Name);

    public async Task<ClusterView> ReadUnpausedAsync()
    {
        ClusterView cluster = await ReadAsync();
        if (cluster.Spec.IsTrue(SpecField.Paused))
            throw new PluginException($"{Title} is paused, so the operator would not act. Set spec.paused to false");
        return cluster;
    }

    public Task ConfirmAsync() => IsConfirmed ? Task.CompletedTask : Screen.ConfirmAsync(Name, Kubectl.Interrupted);

    public Task PatchAsync(JsonObject patch) => Kubectl.PatchAsync(Entity, patch);

    /// <summary>Sets an annotation of the cluster, or removes the annotation if the value is null. A removal is sent
    /// even after the user has pressed Ctrl-C.</summary>
    public Task AnnotateAsync(string name, string? value) =>
        (value is null ? this with { Kubectl = Kubectl with { Interrupted = default } } : this).PatchAsync(
            JsonPaths.Nest("metadata.annotations", new JsonObject { [name] = value }));

    public Task<ClusterView> FollowAsync(Func<ClusterView, bool> isDone) =>
        FollowAsync(isDone, each => each.Status.Text(StatusField.Message));

    /// <summary>Polls the cluster until <paramref name="isDone"/> returns true, and returns the cluster's last
    /// state.</summary>
    /// <param name="describe">Returns the progress text, which is printed whenever it changes.</param>
    public async Task<ClusterView> FollowAsync(Func<ClusterView, bool> isDone, Func<ClusterView, string> describe) =>
        new(await FollowAsync(Entity, [Entity], json => isDone(new(json)), json => describe(new(json))), Kubectl);

    /// <summary>Polls the cluster until <paramref name="isDone"/> returns true. Returns false if that has not happened
    /// within the limit.</summary>
    /// <param name="describe">Returns the progress text. If it is null, no progress is printed.</param>
    public async Task<bool> HappensWithinAsync(
        TimeSpan limit, Func<ClusterView, bool> isDone, Func<ClusterView, string>? describe = null)
    {
        var clock = Stopwatch.StartNew();
        return isDone(await FollowAsync(each => isDone(each) || clock.Elapsed > limit, describe ?? (_ => "")));
    }

    /// <summary>Polls an object until <paramref name="isDone"/> returns true. Prints the object's field at
    /// <paramref name="path"/> whenever that field changes.</summary>
    public Task<JsonNode> FollowAsync(string entity, Func<JsonNode, bool> isDone, string path) =>
        FollowAsync(entity, [entity], isDone, json => json.Text(path));

    /// <summary>Polls a KvRestore until <paramref name="isDone"/> returns true, and prints its stages.</summary>
    public Task<JsonNode> FollowRestoreAsync(string entity, Func<JsonNode, bool> isDone) =>
        FollowAsync(entity, [entity], isDone, NewProgress().OfRestore);

    public RestoreProgress NewProgress() => new(IsVerbose, TimeProvider.System);

    /// <summary>Polls the API server until <paramref name="isDone"/> returns true, and throws after the timeout. Failed
    /// requests are tolerated for a short time, so that a brief outage does not end the command.</summary>
    /// <param name="query">The arguments of kubectl get that return the object to look at.</param>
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
                    Screen.Fact($"[{clock.Elapsed:hh\\:mm\\:ss}]", Kubectl.WithScope(shown = text));
            }

            await Task.Delay(Interval, Kubectl.Interrupted);
        }

        string last = shown is null ? "" : $" ({Kubectl.WithScope(shown).TrimEnd('.')})";
        throw new PluginException(
            $"{entity} is not done after {Screen.Age(Timeout)}{last}. " +
            $"To see what the operator does, run kubectl kv status {Title}");
    }
}
