namespace Kv.Backup;

/// <summary>Tells a retention that is stuck from one that waits for an ordinary lock. With a lock that is longer than
/// the window, the newest expired files are always locked, and a new archive deletes nothing for weeks.</summary>
internal sealed class StallDetector(ArchiverOptions options)
{
    /// <summary>A lock that ends within this time is ordinary.</summary>
    private static readonly TimeSpan KnownLockMax = TimeSpan.FromDays(366);

    /// <summary>If the bucket does not reveal a lock's end, a file may outlive the window by this time.</summary>
    private static readonly TimeSpan UnknownLockMax = TimeSpan.FromDays(45);

    private long? _firstPassAt;
    private long? _progressAt;

    /// <summary>Retention frees the log of one base at a time, in passes that are up to an hour apart.</summary>
    private TimeSpan Patience => 3 * (options.BaseInterval + new[] { options.KeepFor, TimeSpan.FromHours(1) }.Min());

    public void NoteProgress() => _progressAt = options.Clock.GetTimestamp();

    /// <summary>Call it after each pass.</summary>
    /// <param name="damagedBase">The URL of the newest expired base, if that does not read back.</param>
    /// <param name="storeTime">The present time by the store's clock.</param>
    /// <returns>Null if retention makes progress, or is expected to.</returns>
    public RetentionStall? Assess(IReadOnlyList<LockedFile> locked, string? damagedBase, DateTime storeTime)
    {
        _firstPassAt ??= options.Clock.GetTimestamp();
        bool isOverdue = options.Clock.GetElapsedTime(_progressAt ?? _firstPassAt.Value) > Patience;
        if (_progressAt is not null && !isOverdue)
            return null;

        // The bucket's own answer proves these two causes, so an archiver that has just started reports them at once.
        if (locked.FirstOrDefault(each => each.Refusal.IsHold) is { } held)
            return new RetentionStall(StallCause.Hold, held.Refusal.Url);
        if (locked.Count > 0 && locked[0].Refusal is var oldest && oldest.Until - storeTime > KnownLockMax)
            return new RetentionStall(StallCause.LongLock, oldest.Url, oldest.Until);
        if (!isOverdue)
            return null;

        bool IsLockedForLong(LockedFile file) =>
            file.Refusal.Until is null && storeTime - file.Written - UnknownLockMax > options.KeepFor;
        if (locked.FirstOrDefault(IsLockedForLong) is { } old)
            return new RetentionStall(StallCause.LongLock, old.Refusal.Url);
        return damagedBase is null ? null : new RetentionStall(StallCause.DamagedBase, damagedBase);
    }
}
