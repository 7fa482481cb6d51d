namespace Kv.Server.Configuration;

/// <summary>Controls when a member looks for corruption.</summary>
public sealed record CorruptionSettings
{
    /// <summary>Whether a member compares its hash with its peers' at startup.</summary>
    public required bool HasInitialCheck { get; init; }

    /// <summary>How often the leader compares the hashes of compactions; null if never.</summary>
    public required TimeSpan? CompactionInterval { get; init; }

    /// <summary>How often the leader compares the current keys; null if never.</summary>
    public required TimeSpan? CurrentInterval { get; init; }

    /// <summary>How long reading the files back may take, and how often each member compares; null if never.</summary>
    public required TimeSpan? DataCheckTime { get; init; }
}
