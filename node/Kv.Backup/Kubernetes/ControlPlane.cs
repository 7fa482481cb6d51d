using System.Text;
using Google.Protobuf;
using Grpc.Core;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>The keys of one Kubernetes API server. An object that belongs to no namespace lacks that part of the key.
/// <code>
///   PREFIX/secrets/NAMESPACE/NAME                 a built-in resource
///   PREFIX/services/specs/NAMESPACE/NAME          Services, and likewise services/endpoints
///   PREFIX/example.com/widgets/NAMESPACE/NAME     a custom resource, whose group always has a dot
/// </code></summary>
/// <param name="Prefix">The API server's <c>--etcd-prefix</c>, with a slash at its end.</param>
public sealed record ControlPlane(string Prefix)
{
    private const string Landmark = $"/{Resources.Namespaces}/kube-system";

    /// <summary>Finds control planes by two namespaces that Kubernetes refuses to delete.</summary>
    /// <param name="prefix">The only prefix to try; null to search the whole store.</param>
    public static async Task<IReadOnlyList<ControlPlane>> FindAsync(KeyReader store, string? prefix)
    {
        List<ControlPlane> planes = prefix is null
            ? await SearchAsync(store, ByteString.Empty)
            : [new ControlPlane(prefix.Trim('/') is { Length: > 0 } name ? $"/{name}/" : "/")];
        List<ControlPlane> found = await WithLandmarksAsync(planes, store);
        return found.Count > 0 ? found : throw new CommandFailedException(prefix is null
            ? "the cluster holds the keys of no Kubernetes API server"
            : $"no Kubernetes API server has the prefix {prefix}; leave --prefix out to search for it");
    }

    /// <summary>Finds the control planes that had or have keys with a prefix. The longest prefix comes first.</summary>
    internal static async Task<IReadOnlyList<ControlPlane>> OverlappingAsync(
        KeyReader old, KeyReader live, ByteString prefix)
    {
        string text = prefix.ToStringUtf8();
        IEnumerable<ControlPlane> around =
            text.Index().Where(each => each.Item == '/').Select(each => new ControlPlane(text[..(each.Index + 1)]));
        List<ControlPlane> found =
        [
            .. await WithLandmarksAsync(around.Concat(await SearchAsync(old, prefix)), old),
            .. await WithLandmarksAsync(await SearchAsync(live, prefix), live),
        ];
        foreach (ControlPlane plane in around.Except(found).ToArray())
        {
            try
            {
                found.AddRange(await WithLandmarksAsync([plane], live));
            }
            catch (RpcException fault) when (fault.StatusCode == StatusCode.PermissionDenied)
            {
                // The user may read only the prefix.
            }
        }

        return [.. found.Distinct().OrderByDescending(each => each.Prefix.Length)];
    }

    /// <summary>Chooses the control plane that had the namespace in a replayed store.</summary>
    public static async Task<ControlPlane> ChooseAsync(
        IReadOnlyList<ControlPlane> planes, KeyReader old, string space) =>
        await WithNamespaceAsync(planes, old, space) switch
        {
            [var only] => only,
            [] => throw new CommandFailedException($"the namespace {space} did not exist at that moment"),
            var several => throw Ambiguous(several.Select(each => each.Prefix), space),
        };

    /// <summary>Returns the moment before the last deletion of a namespace began. Kubernetes first marks the namespace,
    /// then deletes its objects, and deletes the namespace's own key last.</summary>
    public static RestoreTarget BeforeDeletion(
        RestoreTarget target, IReadOnlyList<ControlPlane> planes, string space) =>
        target with
        {
            DeletedKey = Encoding.UTF8.GetBytes($"{(planes is [var only] ? only.Prefix : "*/")}namespaces/{space}"),
            Announced = new AnnouncedDeletion(
                [.. planes.Select(each => each.KeyOf(Resources.Namespaces, space).Memory)],
                value => ObjectFields.Of(value)?.IsBeingDeleted == true,
                deletions => Review(deletions, space)),
        };

    internal ByteString KeyOf(string resource, string rest) => ByteString.CopyFromUtf8($"{Prefix}{resource}/{rest}");

    internal ByteString KeyOf(ObjectName name) =>
        KeyOf(name.Resource, name.Namespace is null ? name.Name : $"{name.Namespace}/{name.Name}");

    /// <summary>Returns null if the key is not that of an object of this control plane.</summary>
    internal ObjectName? Parse(ByteString key)
    {
        string text = key.ToStringUtf8();
        if (!text.StartsWith(Prefix, StringComparison.Ordinal))
            return null;
        string[] parts = text[Prefix.Length..].Split('/');
        int length = parts[0] == "services" || parts[0].Contains('.') ? 2 : 1;
        return (parts.Length - length) switch
        {
            1 => new ObjectName(string.Join('/', parts[..length]), Namespace: null, parts[^1]),
            2 => new ObjectName(string.Join('/', parts[..length]), parts[^2], parts[^1]),
            _ => null,
        };
    }

    /// <summary>Lists the objects of this control plane, without their content.</summary>
    internal IAsyncEnumerable<ObjectName> NamesAsync(KeyReader store) =>
        store.ListAsync(ByteString.CopyFromUtf8(Prefix), keysOnly: true).Select(each => Parse(each.Key))
            .Where(name => name is not null).Select(name => name!.Value);

    private static async Task<List<ControlPlane>> SearchAsync(KeyReader store, ByteString prefix) =>
        await store.ListAsync(prefix, keysOnly: true)
            .Select(each => each.Key.ToStringUtf8())
            .Where(key => key.EndsWith(Landmark, StringComparison.Ordinal))
            .Select(key => new ControlPlane($"{key[..^Landmark.Length]}/")).ToListAsync();

    // After a mistake, a namespace is often created again, and then deleted to make room for the old one.
    private static string? Review(IReadOnlyList<(string Key, long Revision)> deletions, string space)
    {
        int suffixLength = $"{Resources.Namespaces}/{space}".Length;
        if (deletions.Select(each => each.Key[..^suffixLength]).Distinct().ToArray() is [_, _, ..] prefixes)
            throw Ambiguous(prefixes, space);
        return deletions is [.., var earlier, _]
            ? "The namespace was deleted more than once, and this is the last time. For the time before, name the "
                + $"revision {earlier.Revision - 1}."
            : null;
    }

    private static CommandFailedException Ambiguous(IEnumerable<string> prefixes, string space) => new(
        $"several control planes had a namespace {space}; name yours with --prefix: "
        + string.Join(", ", prefixes.Take(20)));

    private static async Task<List<ControlPlane>> WithLandmarksAsync(
        IEnumerable<ControlPlane> planes, KeyReader store) =>
        await WithNamespaceAsync(await WithNamespaceAsync(planes, store, "kube-system"), store, "default");

    private static async Task<List<ControlPlane>> WithNamespaceAsync(
        IEnumerable<ControlPlane> planes, KeyReader store, string space)
    {
        List<ControlPlane> found = [];
        foreach (ControlPlane plane in planes)
        {
            if (await store.GetAsync(plane.KeyOf(Resources.Namespaces, space)) is { } stored
                && ObjectFields.IsObject(stored.Value))
            {
                found.Add(plane);
            }
        }

        return found;
    }
}
