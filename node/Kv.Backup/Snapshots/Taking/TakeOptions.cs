namespace Kv.Backup;

/// <summary>The options of <c>snapshot take</c>.</summary>
public sealed record TakeOptions : ClusterAccess
{
    public TakeOptions()
    {
    }

    public TakeOptions(ClusterAccess cluster)
        : base(cluster)
    {
    }

    /// <summary>The owner to record in the snapshot's label.</summary>
    public required string OwnerUid { get; init; }

    /// <summary>The directory for the part of the verification's notes that does not fit in memory.</summary>
    public required string ScratchFolder { get; init; }

    /// <summary>How much of those notes stays in memory.</summary>
    public long NoteBytesMax { get; init; } = 64 << 20;

    /// <summary>From <see cref="IBackupFormats.CreateEncoder"/>; null for a plain file.</summary>
    public Func<Stream, Stream>? Encoder { get; init; }

    /// <summary>The public keys that the encoder uses, for the label.</summary>
    public IReadOnlyList<string> Recipients { get; init; } = [];

    /// <summary>The download fails if the member sends nothing for this long.</summary>
    public TimeSpan WaitTimeout { get; init; } = TimeSpan.FromSeconds(60);

    /// <summary>An unconfirmed snapshot is taken again if it took less than this, and is kept otherwise.</summary>
    public TimeSpan RetakeWithin { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The limit on attempts, after failed downloads and unconfirmed snapshots.</summary>
    public int AttemptsMax { get; init; } = 5;

    /// <summary>Receives a line for each attempt that is repeated or stays unconfirmed.</summary>
    public required TextWriter Log { get; init; }
}
