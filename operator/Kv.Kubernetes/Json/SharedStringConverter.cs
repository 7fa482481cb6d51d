using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Json;

/// <summary>Reads equal strings as the same object where it can. Cached objects repeat most of their names, labels and
/// arguments, which would otherwise be two fifths of the operator's heap.</summary>
internal sealed class SharedStringConverter : JsonConverter<string>
{
    private const int LengthMax = 256;

    // A string replaces the one in its slot, so the table never grows. Threads may race: any slot's string is valid.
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
