using System.Text.Json.Serialization;

namespace Kv;

/// <summary>What a standby does. The names are reasons of the condition Following, so they must not change.</summary>
[JsonConverter(typeof(JsonStringEnumConverter<StandbyState>))]
public enum StandbyState
{
    Starting,
    CatchingUp,
    Replaying,
    SourceIdle,
    SourceSealed,
    SourceSilent,
    SourceRestored,
    NoArchive,
    OtherCluster,
    Gap,
    WrongKey,
    NewerRelease,
    HashMismatch,
    VolumeDamaged,
    Failing,
    Promoted,
}

/// <summary>What <c>archive follow</c> reports at /status. The operator parses it.</summary>
public sealed record StandbyStatus
{
    public StandbyState State { get; init; }

    /// <summary>The cause of a bad state, for people.</summary>
    public string? Problem { get; init; }

    /// <summary>Null while the source goes on with the timeline that the standby follows, or is only silent. This is
    /// not a <see cref="State"/> of its own, because earlier operators reject a state that they do not know.</summary>
    public SourceFate? Fate { get; init; }

    public int? Timeline { get; init; }

    /// <summary>The source's ID, in hexadecimal.</summary>
    public string? ClusterId { get; init; }

    /// <summary>Null until the standby has data.</summary>
    public long? Revision { get; init; }

    /// <summary>The standby has all that the source had applied at this time, by the source's clock.</summary>
    public DateTime? AsOf { get; init; }

    /// <summary>The source's release; null if its members or its archiver are older than 10.4.0.</summary>
    public string? Release { get; init; }

    /// <summary>Set only while the standby has replayed this seal, and has the hash of the sealed source.</summary>
    public string? Seal { get; init; }

    public long? VerifiedRevision { get; init; }

    public uint? VerifiedHash { get; init; }

    public DateTime? VerifiedAt { get; init; }

    /// <summary>The size of the database with its free pages, as the quota counts it.</summary>
    public long DbSize { get; init; }

    /// <summary>Whether the volume lacks room for a member's log.</summary>
    public bool LacksRoom { get; init; }

    public bool IsAuthEnabled { get; init; }

    /// <summary>How many users an operator has created for KvUsers.</summary>
    public int KvUsers { get; init; }

    /// <summary>Those users with their permissions; null if the standby's release does not report them.</summary>
    public UserRights? Rights { get; init; }

    /// <summary>Whether the source encrypts its archive; null if that is not known.</summary>
    public bool? IsEncrypted { get; init; }

    /// <summary>The thumbprints of the CAs that the source's archiver trusts, separated by commas.</summary>
    public string? Authorities { get; init; }

    [JsonIgnore]
    public bool IsFollowing => State is StandbyState.Replaying or StandbyState.SourceIdle or StandbyState.SourceSealed;
}
