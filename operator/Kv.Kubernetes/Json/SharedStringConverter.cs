using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Json;

/// <summary>Deserializes equal strings as one shared string object where possible. Cached objects repeat most of their
/// names, labels and arguments, and those duplicates would otherwise be two fifths of the operator's heap.</summary>
internal sealed class SharedStringConverter : JsonConverter<string>
{
    private const int LengthMax = 256;

    // Recently read strings, each in the slot that its hash selects. A new string replaces the old string in its slot,
    // so the table never grows. No lock is needed, because any string that a thread finds in a slot is valid.
    private readonly string?[] _recent = new string?[1 << 13];

    public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        bool isShort = !reader.HasValueSequence && reader.ValueSpan.Length <= LengthMax;
        if (!isShort || reader.TokenType is not (JsonTokenType.String or JsonTokenType.PropertyName))
            return reader.GetString();

        Span<char> buffer = stackalloc char[LengthMax];
        ReadOnlySpan<char> text = buffer[..reader.CopyString(buffer)];
        int slot = string.GetHashCode(text, StringComparison.Ordinal) & (_recent.Length - 1);
        return _recent[slot] is { } known && text.SequenceEqual(known) ? known : _recent[slot] = text.ToString();
    }

    public override string ReadAsPropertyName(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Read(ref reader, typeToConvert, options) ?? "";

    public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value);

    public override void WriteAsPropertyName(Utf8JsonWriter writer, string value, JsonSerializerOptions options) =>
        writer.WritePropertyName(value);
}
