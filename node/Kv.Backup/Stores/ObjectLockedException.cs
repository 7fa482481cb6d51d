namespace Kv.Backup;

/// <summary>A retention period or a hold keeps an object from being deleted.</summary>
/// <param name="until">Null if the end is not known.</param>
public sealed class ObjectLockedException(string url, DateTime? until)
    : IOException($"{url} cannot be deleted yet: the bucket locks it" + (until is null ? "" : $" until {until:u}"))
{
    public string Url => url;

    public DateTime? Until => until;

    /// <summary>Whether the bucket has named a hold, which lasts until a person lifts it.</summary>
    public bool IsHold { get; init; }

    /// <summary>Some servers record a lock without enforcing it, so it is checked before any deletion.</summary>
    public static void ThrowIfLocked(string url, StoredObject stored)
    {
        if (stored.IsHeld)
            throw new ObjectLockedException(url, until: null) { IsHold = true };
        if (stored.LockedUntil > TimeProvider.System.GetUtcNow().UtcDateTime)
            throw new ObjectLockedException(url, stored.LockedUntil);
    }
}
