namespace Kv.Operator.Backups.Schedules;

/// <summary>Why a cluster's schedule has taken a snapshot. A snapshot's copy in a second destination has the kind of
/// its original.</summary>
internal enum RunKind
{
    /// <summary>The snapshot was due according to the cron expression, or it is not a snapshot of a schedule.
    /// </summary>
    Regular,

    /// <summary>The snapshot repeats one that was due according to the cron expression and has failed.</summary>
    Retry,

    /// <summary>The snapshot follows a change of the destination, the encryption keys or the credentials. Or it repeats
    /// a failed snapshot that followed such a change or a restore.</summary>
    AfterChange,

    /// <summary>The snapshot follows a restore of the cluster.</summary>
    AfterRestore,
}
