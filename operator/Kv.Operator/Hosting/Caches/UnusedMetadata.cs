using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Hosting.Caches;

/// <summary>Drops what other tools store in the objects that users write, which can be hundreds of kilobytes each.
/// A list would hold that for hundreds of objects, and a pass would copy it many times. The stored object keeps it,
/// because the operator sends only the fields that it changes.</summary>
internal static class UnusedMetadata
{
    /// <summary>The operator reads no longer annotation of another tool. kubectl's copy of a manifest can be longer.
    /// </summary>
    private const int AnnotationLengthMax = 1024;

    public static void Drop(IMetadata<V1ObjectMeta> entity)
    {
        if (entity is not (V1KvCluster or V1KvSnapshot or V1KvRestore or V1KvUser))
            return;

        entity.Metadata.ManagedFields = null;
        foreach ((string key, string value) in entity.Annotations()?.ToArray() ?? [])
        {
            if (value?.Length > AnnotationLengthMax && !key.StartsWith(Names.Group, StringComparison.Ordinal))
                entity.Metadata.Annotations.Remove(key);
        }
    }
}
