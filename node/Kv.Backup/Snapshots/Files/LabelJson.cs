using System.Text;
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
    public static SnapshotLabel? Read(ReadOnlySpan<byte> json)
    {
        if (json.StartsWith(Encoding.UTF8.Preamble))
            json = json[Encoding.UTF8.Preamble.Length..];
        return JsonSerializer.Deserialize(json, Default.UnconfirmedLabel)?.Unconfirmed is { } nested
            ? nested with { IsUnconfirmed = true }
            : JsonSerializer.Deserialize(json, Default.SnapshotLabel);
    }
}

/// <summary>Hides a label from earlier releases, which take every snapshot with a label for verified.</summary>
internal sealed record UnconfirmedLabel(SnapshotLabel? Unconfirmed);
