using Kv.Operator.Api;
using static Kv.Plugin.Fields.FieldPaths;

namespace Kv.Plugin.Fields;

/// <summary>The paths of fields within a whole KvSnapshot.</summary>
internal static class SnapshotField
{
    public static readonly string Cluster = PathOf(nameof(V1KvSnapshot.Spec.Cluster));
    public static readonly string CompletedAt = PathOf(nameof(V1KvSnapshot.Status.CompletedAt));
    public static readonly string Destination = PathOf(nameof(V1KvSnapshot.Spec.Destination));
    public static readonly string DestinationEncryptionRecipients =
        PathOf(nameof(V1KvSnapshot.Spec.Destination.Encryption.Recipients));
    public static readonly string Location = PathOf(nameof(V1KvSnapshot.Status.Location));
    public static readonly string Message = PathOf(nameof(V1KvSnapshot.Status.Message));
    public static readonly string Phase = PathOf(nameof(V1KvSnapshot.Status.Phase));
    public static readonly string Recipients = PathOf(nameof(V1KvSnapshot.Status.Recipients));
    public static readonly string Revision = PathOf(nameof(V1KvSnapshot.Status.Revision));
    public static readonly string Size = PathOf(nameof(V1KvSnapshot.Status.Size));
    public static readonly string Verified = PathOf(nameof(V1KvSnapshot.Status.Verified));
}

/// <summary>The paths of fields within a KvSnapshot's spec.</summary>
internal static class SnapshotSpecField
{
    public static readonly string Cluster = PathOf(nameof(KvSnapshotSpec.Cluster));
    public static readonly string Destination = PathOf(nameof(KvSnapshotSpec.Destination));
}
