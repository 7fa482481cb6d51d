using System.Text.Json.Nodes;

namespace Kv.Sandbox.ApiServer.Storage;

/// <summary>A stored object. Its JSON has the revision in metadata.resourceVersion.</summary>
/// <param name="Revision">The mod revision.</param>
internal sealed record StoredObject(string Key, JsonObject Value, long Revision);

/// <summary>A page of objects in key order.</summary>
/// <param name="Revision">The store's revision at the time of the read.</param>
/// <param name="Remaining">The number of objects after this page.</param>
internal sealed record StoredList(IReadOnlyList<StoredObject> Objects, long Revision, long Remaining);

/// <summary>A watch event, or a progress notification if both objects are null.</summary>
/// <param name="Now">The object after the change; null if it was deleted.</param>
/// <param name="Before">The object before the change; null if it was created.</param>
internal sealed record StoredChange(JsonObject? Now, JsonObject? Before, long Revision)
{
    public bool IsProgress => Now is null && Before is null;
}

/// <summary>The requested revision has been compacted.</summary>
/// <param name="oldest">The oldest available revision.</param>
internal sealed class RevisionGoneException(long oldest) : Exception($"The store begins at revision {oldest}.")
{
    public long Oldest { get; } = oldest;
}
