using Kv.Kubernetes.Entities;

namespace Kv.Kubernetes.Client;

/// <summary>Builds API paths, relative to the server's URL.</summary>
internal static class ApiPath
{
    public static string OfVersion(EntityKind kind) =>
        kind.Group.Length == 0 ? $"api/{kind.Version}" : $"apis/{kind.Group}/{kind.Version}";

    public static string OfList(EntityKind kind, string? @namespace) =>
        @namespace is null
            ? $"{OfVersion(kind)}/{kind.Plural}"
            : $"{OfVersion(kind)}/namespaces/{Escape(@namespace)}/{kind.Plural}";

    /// <exception cref="ArgumentException">The name is empty, so the path would address the whole collection.
    /// </exception>
    public static string OfObject(EntityKind kind, string? @namespace, string name, string? subresource = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        string path = $"{OfList(kind, @namespace)}/{Escape(name)}";
        return subresource is null ? path : $"{path}/{subresource}";
    }

    private static string Escape(string segment)
    {
        // The names "." and ".." are refused, because URI normalization would remove such a segment from the path.
        if (segment is "." or "..")
            throw new ArgumentException($"'{segment}' is not a valid object name.", nameof(segment));
        return Uri.EscapeDataString(segment);
    }
}
