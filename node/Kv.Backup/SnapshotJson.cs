using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Source-generated JSON serialization for results. The native AOT build cannot use reflection.
/// </summary>
[JsonSerializable(typeof(TakenSnapshot))]
[JsonSerializable(typeof(LatestSnapshot))]
[JsonSerializable(typeof(AccessCheck))]
[JsonSerializable(typeof(CatalogPage))]
[JsonSerializable(typeof(SnapshotError))]
[JsonSerializable(typeof(SnapshotKept))]
[JsonSerializable(typeof(SnapshotLock))]
[JsonSerializable(typeof(ArchiveStatus))]
[JsonSerializable(typeof(FolderPast))]
[JsonSerializable(typeof(RestorePoint))]
[JsonSerializable(typeof(StandbyStatus))]
public sealed partial class SnapshotJson : JsonSerializerContext
{
    /// <summary>Options for command output, which must also be readable by people.</summary>
    private static readonly SnapshotJson Answers = new(new JsonSerializerOptions
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
    });

    public static string Of<T>(T answer) => JsonSerializer.Serialize(answer, typeof(T), Answers);
}

/// <summary>The result of a command that has failed.</summary>
/// <param name="Error">For people.</param>
/// <param name="Reason">For the operator: the name of a <see cref="JobFailure"/>.</param>
public sealed record SnapshotError(string Error, string Reason, string? Owner = null)
{
    public static SnapshotError Of(Exception fault, string text) => fault switch
    {
        MissingSnapshotException => new(text, nameof(JobFailure.FileMissing)),
        ForeignSnapshotException { Owner: { } owner } => new(text, nameof(JobFailure.OtherOwner), owner),
        ForeignSnapshotException => new(text, nameof(JobFailure.NoOwner)),
        CommandFailedException { Reason: { } reason } => new(text, reason),
        _ => new(text, nameof(JobFailure.Other)),
    };
}

/// <summary>The result of <c>snapshot delete</c> if it has left the file alone.</summary>
/// <param name="Kept">The reason.</param>
public sealed record SnapshotKept(string Kept);

/// <summary>The result of <c>snapshot delete</c> if the bucket still protects the snapshot.</summary>
public sealed record SnapshotLock(bool Locked, DateTime? LockedUntil);
