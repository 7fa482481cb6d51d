using System.Text.Json.Serialization;

namespace Kv.Backup;

/// <summary>The catalog's entry for a whole snapshot, stored as JSON beside it. Labels of earlier releases have only
/// the first four fields, and readers ignore fields that they do not know.</summary>
/// <param name="OwnerUid">The UID of the Kubernetes object that the snapshot was taken for.</param>
/// <param name="Sha256">The hash of the file as it is stored, in lower-case hex.</param>
/// <param name="Revision">The snapshot's latest revision.</param>
/// <param name="Size">The size of the file as it is stored, in bytes.</param>
public sealed record SnapshotLabel(string OwnerUid, string Sha256, long Revision, long Size)
{
    /// <summary>When the member began to send the snapshot, in UTC. A copy keeps it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public DateTime? Time { get; init; }

    /// <summary>In hexadecimal.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ClusterId { get; init; }

    /// <summary>The index of the last log entry that the snapshot contains.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ulong? Index { get; init; }

    /// <summary>That entry's term; 0 if the snapshot does not record it.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public ulong? Term { get; init; }

    /// <summary>The size before compression and encryption.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public long? PlainSize { get; init; }

    /// <summary>The public keys for which the file is encrypted.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Recipients { get; init; }

    /// <summary>Whether no member had a hash to compare. The snapshot has passed all other checks.</summary>
    [JsonIgnore]
    public bool IsUnconfirmed { get; init; }
}
