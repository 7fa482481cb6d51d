using System.Text.Json;

namespace Kv.Snapshots;

/// <summary>The result of <c>snapshot take</c>, printed as one line of JSON. The operator parses it.</summary>
public sealed record TakenSnapshot
{
    public required long Revision { get; init; }

    /// <summary>The size in bytes.</summary>
    public required long Size { get; init; }

    public required string Sha256 { get; init; }

    public required string Location { get; init; }

    /// <summary>Always true: a snapshot that cannot be verified is discarded and reported as an error.</summary>
    public bool Verified { get; init; } = true;

    /// <summary>The member that provided the snapshot. Null if an earlier attempt had already stored it.</summary>
    public string? Endpoint { get; init; }

    public string ToJson() => JsonSerializer.Serialize(this, SnapshotJson.Answers.TakenSnapshot);

    /// <summary>The JSON that is printed instead if the command fails.</summary>
    public static string ErrorJson(string error) =>
        JsonSerializer.Serialize(new SnapshotError(error), SnapshotJson.Answers.SnapshotError);
}

/// <summary>The output of <c>snapshot take</c> when it fails.</summary>
internal sealed record SnapshotError(string Error);
