namespace Kv.Snapshots;

/// <summary>The options of <c>snapshot take</c>.</summary>
public sealed record TakeOptions
{
    /// <summary>Client URLs of members.</summary>
    public required IReadOnlyList<Uri> Endpoints { get; init; }

    /// <summary>The owner to record in the snapshot's label.</summary>
    public required string OwnerUid { get; init; }

    /// <summary>The directory for the part of the verification's notes that does not fit in memory.</summary>
    public required string ScratchFolder { get; init; }

    /// <summary>From <see cref="IBackupFormats.CreateEncoder"/>; null for a plain file.</summary>
    public Func<Stream, Stream>? Encoder { get; init; }

    /// <summary>The public keys that the encoder uses, for the label.</summary>
    public IReadOnlyList<string> Recipients { get; init; } = [];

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
