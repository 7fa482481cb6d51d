namespace Kv.Backup;

/// <summary>The result of <c>snapshot take</c>, <c>copy</c> and <c>verify</c>, printed as one line of JSON. The
/// operator parses it.</summary>
public sealed record TakenSnapshot
{
    public required long Revision { get; init; }

    /// <summary>The size in bytes.</summary>
    public required long Size { get; init; }

    public required string Sha256 { get; init; }

    public required string Location { get; init; }

    /// <summary>False if the snapshot is whole, but no member had a hash to compare.</summary>
    public bool Verified { get; init; } = true;

    /// <summary>The member that provided the snapshot. Null if an earlier attempt had already stored it.</summary>
    public string? Endpoint { get; init; }

    /// <summary>Until when the bucket forbids deleting the snapshot, if it says so.</summary>
    public DateTime? LockedUntil { get; init; }

    internal static TakenSnapshot Of(string location, StoredSnapshotInfo info) => new()
    {
        Revision = info.Label!.Revision,
        Size = info.File.Size,
        Sha256 = info.Label.Sha256,
        Verified = !info.Label.IsUnconfirmed,
        Location = location,
        LockedUntil = info.File.LockedUntil,
    };
}
