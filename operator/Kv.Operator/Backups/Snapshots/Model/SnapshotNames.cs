using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Resources;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>Label, annotation and Job names for snapshots. Existing objects are looked up by them, so they must never
/// change.</summary>
public static class SnapshotNames
{
    /// <summary>Blocks the deletion of a KvSnapshot until its file has been deleted.</summary>
    public const string Finalizer = "kvoperator.io/snapshot";

    /// <summary>On a KvSnapshot: the cluster whose schedule created it.</summary>
    public const string ScheduleLabel = "kvoperator.io/snapshot-schedule";

    /// <summary>On a KvSnapshot: its scheduled time.</summary>
    public const string ScheduledAt = "kvoperator.io/scheduled-at";

    /// <summary>On the copy of a scheduled KvSnapshot: the name of the cluster.</summary>
    public const string CopyLabel = "kvoperator.io/snapshot-copy";

    /// <summary>On an imported KvSnapshot: the ID of the cluster whose retention covers it.</summary>
    public const string ImportedInto = "kvoperator.io/imported-into";

    /// <summary>On a pre-upgrade KvSnapshot: the name of the cluster.</summary>
    public const string UpgradeLabel = "kvoperator.io/snapshot-before-upgrade";

    /// <summary>On a pre-upgrade KvSnapshot: the request time, as recorded in the cluster's status.</summary>
    public const string AskedAt = "kvoperator.io/asked-at";

    /// <summary>On a KvSnapshot that has started: its <see cref="SnapshotRecord"/>.</summary>
    public const string Record = "kvoperator.io/snapshot-record";

    /// <summary>On a KvSnapshot: <c>true</c> verifies the file at its location instead of taking a snapshot.</summary>
    public const string UseExistingFile = "kvoperator.io/use-existing-file";

    private const int NameMax = 40;

    public static string TakeJobOf(V1KvSnapshot snapshot) => JobOf(snapshot, "take");

    public static string DeleteJobOf(V1KvSnapshot snapshot) => JobOf(snapshot, "delete");

    /// <summary>The Job that learns the owner of an existing file, or else the one that verifies the file.</summary>
    public static string CheckJobOf(V1KvSnapshot snapshot) =>
        JobOf(snapshot, snapshot.Status?.Owner is null ? "find" : "verify");

    /// <summary>Includes a hash of the UID, so that a KvSnapshot recreated under the same name gets different Jobs.
    /// </summary>
    internal static string JobOf(k8s.IKubernetesObject<V1ObjectMeta> owner, string what)
    {
        string name = owner.Name().Replace('.', '-');
        return $"{(name.Length > NameMax ? name[..NameMax].TrimEnd('-') : name)}-{ShortHash.Of(owner.Uid())}-{what}";
    }
}
