using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Backups.Snapshots.Model;

namespace Kv.Operator.Backups.Snapshots.Deletion;

/// <summary>Decides when the file of a KvSnapshot with the policy Delete is deleted. The operator has chosen that
/// policy for its automatic snapshots, so deleting such an object is no request to delete a backup. Retention, or a
/// person, makes that request with an annotation.</summary>
internal static class FileDeletion
{
    /// <summary>Whether the file is deleted together with the KvSnapshot.</summary>
    public static bool FollowsObject(V1KvSnapshot snapshot) =>
        snapshot.Spec.DeletionPolicy == SnapshotDeletion.Delete && !AwaitsRetention(snapshot) &&
        snapshot.Status is { StartedAt: not null } or { Restored: true };

    /// <summary>Whether the file stays until retention deletes it, even if the KvSnapshot is deleted before. A failed
    /// or unfinished snapshot is no backup, so its file does not stay.</summary>
    public static bool AwaitsRetention(V1KvSnapshot snapshot)
    {
        bool isAutomatic = SnapshotNames.AutomaticLabels.Any(label => snapshot.GetLabel(label) is not null);
        bool isRequested = snapshot.GetAnnotation(SnapshotNames.DeleteFile) == "true";
        return isAutomatic && !isRequested && SnapshotReport.IsWhole(snapshot) &&
            snapshot.Spec.DeletionPolicy == SnapshotDeletion.Delete;
    }
}
