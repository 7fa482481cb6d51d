using k8s.Models;
using Kv.Operator.Api;

namespace Kv.Operator.Hosting.Caches;

/// <summary>Drops the managed fields and other tools' long annotations from the operator's in-memory copies of its
/// custom resources. That metadata can be hundreds of kilobytes per object. A list would hold it for hundreds of
/// objects, and a reconcile pass would copy it many times. The object in the API server keeps the metadata, because the
/// operator sends only the fields that it changes.</summary>
internal static class UnusedMetadata
{
    /// <summary>Another tool's annotation is dropped if its value is longer than this limit. The annotations that the
    /// operator reads from other tools are all shorter, whereas kubectl's copy of the last applied manifest can be
    /// longer.</summary>
    private const int AnnotationLengthMax = 1024;

    /// <summary>Removes the managed fields and other tools' long annotations from an in-memory copy of one of the
    /// operator's custom resources, to save memory. Objects of other kinds are left unchanged.</summary>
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
