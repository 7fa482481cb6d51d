namespace Kv.Operator.Backups.Archives;

/// <summary>An archiver's report that retention cannot delete old log files. Every moment can still be restored, so the
/// condition ArchiveReady stays true, and only its reason changes.</summary>
/// <param name="Cause">Hold (the bucket has a hold on the file), LongLock (the bucket still locks the file) or
/// DamagedBase (the file is a damaged snapshot, so the files before it are kept). The cause is a string and not an
/// enum, because a later archiver may know more causes.</param>
/// <param name="File">The URL of a file that blocks retention.</param>
/// <param name="LockedUntil">When the file's lock ends; null if it has no lock, or if the bucket does not say.</param>
public sealed record RetentionStall(string? Cause, string? File, DateTime? LockedUntil = null)
{
    /// <summary>The reason of the ArchiveReady condition and of the warning event while retention is stalled.</summary>
    public const string Reason = Api.Reasons.RetentionStalled;

    /// <summary>Returns the message that tells the user why old files of the archive are not being deleted, and what to
    /// do about it.</summary>
    public string Describe() => "Retention makes no progress, so the archive grows. " + (Cause, LockedUntil) switch
    {
        ("Hold", _) => $"The bucket has a hold on {File}. Lift the hold once it is no longer needed.",
        ("LongLock", { } until) => $"The bucket locks {File} until {until:u}. Check the bucket's retention period.",
        ("LongLock", null) => $"The bucket still locks {File}. Check the bucket's retention period and its holds.",
        ("DamagedBase", _) =>
            $"The base snapshot {File} is damaged, so the files before it are kept. Check the storage.",
        _ => "Read the log of the archiver's pod.",
    };
}
