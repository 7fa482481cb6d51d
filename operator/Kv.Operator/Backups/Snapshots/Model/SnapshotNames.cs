using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Resources;

namespace Kv.Operator.Backups.Snapshots.Model;

/// <summary>The names of the labels, annotations and Jobs of snapshots. These names must never change, because the
/// operator finds existing objects by them.</summary>
public static class SnapshotNames
{
    /// <summary>The finalizer that blocks the deletion of a KvSnapshot until its file has been deleted.</summary>
    public const string Finalizer = "kvoperator.io/snapshot";

    /// <summary>A label of a scheduled KvSnapshot. Its value is the name of the cluster that has the
    /// schedule.</summary>
    public const string ScheduleLabel = "kvoperator.io/snapshot-schedule";

    /// <summary>An annotation of a KvSnapshot, with the time for which the snapshot was scheduled.</summary>
    public const string ScheduledAt = "kvoperator.io/scheduled-at";

    /// <summary>A label of a KvSnapshot that copies a scheduled snapshot to a second destination. Its value is the name
    /// of the cluster.</summary>
    public const string CopyLabel = "kvoperator.io/snapshot-copy";

    /// <summary>An annotation of a KvSnapshot that the operator created for a file that it found in a destination. Its
    /// value is the ID of the cluster whose retention now applies to the file.</summary>
    public const string ImportedInto = "kvoperator.io/imported-into";

    /// <summary>A label of a KvSnapshot that is taken before an upgrade. Its value is the name of the
    /// cluster.</summary>
    public const string UpgradeLabel = "kvoperator.io/snapshot-before-upgrade";

    /// <summary>An annotation of a KvSnapshot that is taken before an upgrade or hibernation. Its value is the time at
    /// which the operator requested the snapshot, as recorded in the cluster's status.</summary>
    public const string AskedAt = "kvoperator.io/asked-at";

    /// <summary>The annotation in which a started KvSnapshot keeps a copy of its status
    /// (<see cref="SnapshotRecord"/>).</summary>
    public const string Record = "kvoperator.io/snapshot-record";

    /// <summary>An annotation that users set on a KvSnapshot. With the value <c>true</c>, the operator verifies the
    /// file that already exists at the snapshot's location, instead of taking a new snapshot.</summary>
    public const string UseExistingFile = "kvoperator.io/use-existing-file";

    /// <summary>An annotation of an automatic KvSnapshot. With the value <c>true</c>, deleting the KvSnapshot also
    /// deletes its file. Retention sets it, and so can a user.</summary>
    public const string DeleteFile = "kvoperator.io/delete-file";

    private const int NameMax = 40;

    /// <summary>The labels of the snapshots that the operator takes by itself.</summary>
    public static IReadOnlyList<string> AutomaticLabels { get; } = [ScheduleLabel, UpgradeLabel, CopyLabel];

    public static string TakeJobOf(V1KvSnapshot snapshot) => JobOf(snapshot, "take");

    public static string DeleteJobOf(V1KvSnapshot snapshot) => JobOf(snapshot, "delete");

    /// <summary>Returns the name of the next Job that checks a restored KvSnapshot's existing file. The "find" Job runs
    /// while the file's owner is unknown, and the "verify" Job afterwards.</summary>
    public static string CheckJobOf(V1KvSnapshot snapshot) =>
        JobOf(snapshot, snapshot.Status?.Owner is null ? "find" : "verify");

    /// <summary>Builds a Job's name. The name includes a hash of the owner's UID, so that an object that is created
    /// again under the same name gets different Jobs.</summary>
    /// <param name="what">The end of the name, which says what the Job does, such as "take".</param>
    internal static string JobOf(k8s.IKubernetesObject<V1ObjectMeta> owner, string what)
    {
        string name = owner.Name().Replace('.', '-');
        return $"{(name.Length > NameMax ? name[..NameMax].TrimEnd('-') : name)}-{ShortHash.Of(owner.Uid())}-{what}";
    }
}
