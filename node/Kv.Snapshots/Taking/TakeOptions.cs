namespace Kv.Snapshots;

/// <summary>The options of <c>snapshot take</c>.</summary>
public sealed record TakeOptions
{
    /// <summary>Client URLs of members.</summary>
    public required IReadOnlyList<Uri> Endpoints { get; init; }

    /// <summary>The owner to record in the snapshot's label.</summary>
    public required string OwnerUid { get; init; }

    /// <summary>The directory where the snapshot is downloaded and verified before it is uploaded.</summary>
    public required string ScratchFolder { get; init; }

    /// <summary>The expected cluster ID. 0 accepts any ID, as long as all members agree.</summary>
    public ulong ClusterId { get; init; }

    /// <summary>Paths of PEM files. If null, the system's CAs are trusted and no client certificate is sent.</summary>
    public string? CaFile { get; init; }

    public string? CertificateFile { get; init; }

    public string? KeyFile { get; init; }

    public UserLogin? Login { get; init; }

    /// <summary>The download fails if the member sends nothing for this long.</summary>
    public TimeSpan WaitTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>The limit on attempts. A snapshot is retried if the download fails or a compaction prevents
    /// verification.</summary>
    public int AttemptsMax { get; init; } = 5;
}
