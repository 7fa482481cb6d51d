using System.Collections.Concurrent;
using System.Text.Json.Nodes;
using Kv.Sandbox.Json;

namespace Kv.Sandbox.Client;

/// <summary>Caches all objects at a path with a list and a watch, and invokes a callback after each change. The cache
/// may be stale, so writes based on it carry resource versions.</summary>
internal sealed class WatchCache(SandboxClient client, string path, Action onChange)
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(500);

    private readonly ConcurrentDictionary<string, JsonObject> _objects = new(StringComparer.Ordinal);
    private readonly TaskCompletionSource _listed = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The cached objects. Copy one before modifying it.</summary>
    public IEnumerable<JsonObject> All => _objects.Values;

    /// <summary>Completes after the first list.</summary>
    public Task Listed => _listed.Task;

    public JsonObject? Find(string space, string name) => _objects.GetValueOrDefault($"{space}/{name}");

    /// <summary>Lists and watches until stopped.</summary>
    public async Task RunAsync(CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                string version = await ListAsync(cancellationToken);
                await FollowAsync(version, cancellationToken);
            }
            catch (Exception fault) when (
                cancellationToken.IsCancellationRequested && (fault is OperationCanceledException || IsPassing(fault)))
            {
                return;
            }
            catch (Exception fault) when (IsPassing(fault))
            {
                // The server is unavailable or the version has expired; list again.
                await Pause.ForAsync(RetryPause, CancellationToken.None);
            }
        }
    }

    private static bool IsPassing(Exception fault) =>
        fault is ApiFaultException or HttpRequestException or IOException;

    private async Task<string> ListAsync(CancellationToken cancellationToken)
    {
        JsonObject list = await client.GetAsync(path, cancellationToken);
        string kind = (list.Text("kind") ?? "").Replace("List", "", StringComparison.Ordinal);
        HashSet<string> present = [with(StringComparer.Ordinal)];
        foreach (JsonObject item in list.Items("items"))
        {
            // A real server omits kind and apiVersion from list items.
            item.Default("kind", kind);
            item.Default("apiVersion", list["apiVersion"]?.DeepClone());
            present.Add(item.KeyOf());
            _objects[item.KeyOf()] = item;
        }

        foreach (string gone in _objects.Keys.Where(key => !present.Contains(key)))
            _objects.TryRemove(gone, out _);
        _listed.TrySetResult();
        onChange();
        return list.Text("metadata", "resourceVersion") ?? "";
    }

    private async Task FollowAsync(string version, CancellationToken cancellationToken)
    {
        while (true)
        {
            string query = $"{path}?watch=true&allowWatchBookmarks=true&resourceVersion={version}";
            await foreach (JsonObject each in client.WatchAsync(query, cancellationToken))
            {
                JsonObject? value = each.Map("object");
                if (value is null || each.Text("type") == "ERROR")
                    throw new IOException(value.Text("message"));
                version = value.Text("metadata", "resourceVersion") ?? version;
                if (each.Text("type") == "BOOKMARK")
                    continue;
                if (each.Text("type") == "DELETED")
                    _objects.TryRemove(value.KeyOf(), out _);
                else
                    _objects[value.KeyOf()] = value;
                onChange();
            }
        }
    }
}
