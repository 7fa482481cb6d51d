namespace Kv;

/// <summary>Why a command of a Job has failed. The name stands in the field <c>reason</c> of its message file, where
/// the operator reads it. Names must not change, and a reader treats an unknown one as <see cref="Other"/>.</summary>
public enum JobFailure
{
    Other,

    /// <summary>There is no snapshot at the location.</summary>
    FileMissing,

    /// <summary>The location holds another owner's snapshot. The field <c>owner</c> names that owner.</summary>
    OtherOwner,

    /// <summary>The location holds a file that has no owner, so kv-node did not write it there.</summary>
    NoOwner,

    /// <summary>The archive is readable, but the wanted moment is not in it and may be older. If the cluster has taken
    /// over from another one, the moment may be in that cluster's archive; see <see cref="EarlierCluster"/>.</summary>
    NotInArchive,
}
