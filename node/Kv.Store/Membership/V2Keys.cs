using System.Globalization;
using System.Text.Json;
using Etcdserverpb;

namespace Kv.Store;

/// <summary>Tracks the keys stored through etcd's v2 API, from a <c>.snap</c> file and the later log entries. kv-node
/// does not serve them, but must detect them so that it does not drop them silently.
/// <para>The count may be too high. v2 indexes are not tracked, so if a request's result depends on one, its key is
/// assumed to exist.</para></summary>
public sealed class V2Keys
{
    private const string Root = "/1";

    // Includes directories, because removing one also removes its contents.
    private readonly SortedDictionary<string, Node> _nodes = [with(StringComparer.Ordinal)];

    /// <summary>How many keys there are, without directories.</summary>
    public int Count => _nodes.Values.Count(static node => !node.IsDirectory);

    /// <summary>The first key in sort order, without the internal prefix; null if there are no keys.</summary>
    public string? First => _nodes.Where(static pair => !pair.Value.IsDirectory)
        .Select(static pair => pair.Key[Root.Length..]).FirstOrDefault();

    /// <summary>Reads the keys from the client subtree of a <c>.snap</c> file.</summary>
    public static V2Keys Read(JsonElement root)
    {
        var keys = new V2Keys();
        keys.Add(Root, root);
        return keys;
    }

    /// <summary>Returns the v2 key that a log entry writes, or null if it writes none.</summary>
    public static string? PathOf(ReadOnlySpan<byte> entry) =>
        V2Change.TryRead(entry, out _, out Request? request)
        && request.Method is "PUT" or "POST"
        && request.Path.StartsWith(Root + "/", StringComparison.Ordinal)
            ? request.Path[Root.Length..]
            : null;

    /// <summary>Applies a request of the log.</summary>
    public void Apply(Request request)
    {
        string path = request.Path;
        if (request.Method == "SYNC")
            RemoveExpired(request.Time);
        else if (path.StartsWith(Root + "/", StringComparison.Ordinal))
            Apply(request, path.TrimEnd('/'));
    }

    private void Add(string path, JsonElement directory)
    {
        if (!MemberJson.TryGet(directory, "Children", out JsonElement children))
            return;
        foreach (JsonProperty child in children.EnumerateObject())
        {
            string below = $"{path}/{child.Name}";
            bool isDirectory = MemberJson.TryGet(child.Value, "Children", out _);
            string value = MemberJson.TryGet(child.Value, "Value", out JsonElement text) ? text.GetString()! : "";
            _nodes[below] = new Node(isDirectory, value, ReadExpiry(child.Value));
            Add(below, child.Value);
        }
    }

    private void Apply(Request request, string path)
    {
        var node = new Node(request.Dir, request.Val, request.Expiration);
        switch (request.Method)
        {
            case "POST": // makes a new key below the path
                Put(request, string.Create(CultureInfo.InvariantCulture, $"{path}/{request.ID:x}"), node);
                break;
            case "PUT":
                Put(request, path, node);
                break;
            case "DELETE" when IsMet(request, path):
                if (request.Recursive)
                    Remove(path);
                else if (_nodes.TryGetValue(path, out Node? known) && !known.IsDirectory)
                    _nodes.Remove(path);
                break;
        }
    }

    private void Put(Request request, string path, Node node)
    {
        if (!_nodes.TryGetValue(path, out Node? known))
        {
            if (MayOnlyUpdate(request))
                return;
            AddParents(path);
            _nodes[path] = node;
        }
        else if (request.PrevIndex > 0)
        {
            long later = known.Expires == 0 || node.Expires == 0 ? 0 : Math.Max(known.Expires, node.Expires);
            _nodes[path] = known with { Value = "", Expires = later };
        }
        else if (MayOnlyUpdate(request))
        {
            if (IsMet(request, path) && (!known.IsDirectory || node.Value.Length == 0))
                _nodes[path] = node with { IsDirectory = known.IsDirectory };
        }
        else if (!known.IsDirectory && !request.HasPrevExist)
        {
            _nodes[path] = node;
        }
    }

    private void AddParents(string path)
    {
        for (int end = path.LastIndexOf('/'); end > Root.Length; end = path.LastIndexOf('/', end - 1))
            _nodes.TryAdd(path[..end], new Node(IsDirectory: true, Value: "", Expires: 0));
    }

    private static bool MayOnlyUpdate(Request request) =>
        request is { HasPrevExist: true, PrevExist: true } || request.PrevIndex > 0 || request.PrevValue.Length > 0;

    private bool IsMet(Request request, string path) =>
        request.PrevIndex == 0
        && (request.PrevValue.Length == 0
            || (_nodes.TryGetValue(path, out Node? node) && node.Value == request.PrevValue));

    private void RemoveExpired(long now)
    {
        foreach (string path in _nodes.Where(pair => pair.Value.Expires > 0 && pair.Value.Expires <= now)
            .Select(static pair => pair.Key).ToArray())
        {
            Remove(path);
        }
    }

    private void Remove(string path)
    {
        foreach (string gone in _nodes.Keys
            .Where(key => key == path || key.StartsWith(path + "/", StringComparison.Ordinal)).ToArray())
        {
            _nodes.Remove(gone);
        }
    }

    // Returns the expiry in Unix nanoseconds, the unit that requests use. Returns 0 for no expiry, which the file
    // stores as year 1.
    private static long ReadExpiry(JsonElement node) =>
        MemberJson.TryGet(node, "ExpireTime", out JsonElement time) && time.TryGetDateTimeOffset(out DateTimeOffset at)
        && at > DateTimeOffset.UnixEpoch
            ? (at - DateTimeOffset.UnixEpoch).Ticks * TimeSpan.NanosecondsPerTick
            : 0;

    private sealed record Node(bool IsDirectory, string Value, long Expires);
}
