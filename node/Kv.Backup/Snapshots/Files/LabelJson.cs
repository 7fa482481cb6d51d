using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Backup;

/// <summary>Source-generated JSON serialization for label files. The native AOT build cannot use reflection.</summary>
[JsonSerializable(typeof(SnapshotLabel))]
[JsonSerializable(typeof(UnconfirmedLabel))]
internal sealed partial class LabelJson : JsonSerializerContext
{
    public static byte[] Write(SnapshotLabel label) => label.IsUnconfirmed
        ? JsonSerializer.SerializeToUtf8Bytes(new UnconfirmedLabel(label), Default.UnconfirmedLabel)
        : JsonSerializer.SerializeToUtf8Bytes(label, Default.SnapshotLabel);

    /// <exception cref="JsonException">The text is not a label.</exception>
    public static SnapshotLabel? Read(ArraySegment<byte> json)
    {
        // Unlike the overloads for bytes, the one for a stream skips a byte order mark.
        using var stream = new MemoryStream([.. json]);
        using var document = JsonDocument.Parse(stream);
        return document.Deserialize(Default.UnconfirmedLabel)?.Unconfirmed is { } nested
            ? nested with { IsUnconfirmed = true }
            : document.Deserialize(Default.SnapshotLabel);
    }
}

/// <summary>Hides a label from earlier releases, which take every snapshot with a label for verified.</summary>
internal sealed record UnconfirmedLabel(SnapshotLabel? Unconfirmed);
