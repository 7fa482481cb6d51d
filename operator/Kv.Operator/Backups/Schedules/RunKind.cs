namespace Kv.Operator.Backups.Schedules;

/// <summary>Why the schedule has taken a snapshot. A copy has the kind of its original.</summary>
internal enum RunKind
{
    /// <summary>The snapshot was due according to the cron expression, or it is not a snapshot of a schedule.
    /// </summary>
    Regular,

    /// <summary>The snapshot repeats a regular run that has failed.</summary>
    Retry,

    /// <summary>The snapshot follows a change of the destination, the recipients or the credentials, or repeats a
    /// failed run that was no regular one.</summary>
    AfterChange,

    /// <summary>The snapshot follows a restore of the cluster.</summary>
    AfterRestore,
}
