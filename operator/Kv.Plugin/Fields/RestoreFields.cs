using Kv.Operator.Api;
using static Kv.Plugin.Fields.FieldPaths;

namespace Kv.Plugin.Fields;

/// <summary>The paths of fields within a whole KvRestore.</summary>
internal static class RestoreField
{
    public static readonly string BasisBucketAsOf = PathOf(nameof(V1KvRestore.Status.Basis.BucketAsOf));
    public static readonly string BasisNewRevision = PathOf(nameof(V1KvRestore.Status.Basis.NewRevision));
    public static readonly string CallOff = PathOf(nameof(V1KvRestore.Spec.CallOff));
    public static readonly string Cluster = PathOf(nameof(V1KvRestore.Spec.Cluster));
    public static readonly string Confirm = PathOf(nameof(V1KvRestore.Spec.Confirm));
    public static readonly string EndedAt = PathOf(nameof(V1KvRestore.Status.EndedAt));
    public static readonly string FromStandbyMode = PathOf(nameof(V1KvRestore.Spec.From.Standby.Mode));
    public static readonly string Message = PathOf(nameof(V1KvRestore.Status.Message));
    public static readonly string Phase = PathOf(nameof(V1KvRestore.Status.Phase));
    public static readonly string PlanExpiresAt = PathOf(nameof(V1KvRestore.Status.Plan.ExpiresAt));
    public static readonly string PlanId = PathOf(nameof(V1KvRestore.Status.Plan.Id));
    public static readonly string PlanSealRequest = PathOf(nameof(V1KvRestore.Status.Plan.SealRequest));
    public static readonly string PlanSummary = PathOf(nameof(V1KvRestore.Status.Plan.Summary));
    public static readonly string UnsealKey = PathOf(nameof(V1KvRestore.Status.UnsealKey));
}

/// <summary>The paths of fields within a KvRestore's spec.</summary>
internal static class RestoreSpecField
{
    public static readonly string CallOff = PathOf(nameof(KvRestoreSpec.CallOff));
    public static readonly string Cluster = PathOf(nameof(KvRestoreSpec.Cluster));
    public static readonly string Confirm = PathOf(nameof(KvRestoreSpec.Confirm));
    public static readonly string From = PathOf(nameof(KvRestoreSpec.From));
    public static readonly string NewRevision = PathOf(nameof(KvRestoreSpec.NewRevision));
}

/// <summary>The paths of fields within a KvRestore's spec.from.</summary>
internal static class OriginField
{
    public static readonly string Archive = PathOf(nameof(RestoreOrigin.Archive));
    public static readonly string BucketAsOf = PathOf(nameof(RestoreOrigin.BucketAsOf));
    public static readonly string OldVolumesRecovery = PathOf(nameof(RestoreOrigin.OldVolumes.Recovery));
    public static readonly string SnapshotName = PathOf(nameof(RestoreOrigin.Snapshot.Name));
    public static readonly string Standby = PathOf(nameof(RestoreOrigin.Standby));
    public static readonly string StandbyMode = PathOf(nameof(RestoreOrigin.Standby.Mode));
    public static readonly string Survivor = PathOf(nameof(RestoreOrigin.Survivor));
    public static readonly string SurvivorMember = PathOf(nameof(RestoreOrigin.Survivor.Member));
}
