using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Models;

/// <summary>A number, or a string such as "25%" or a port name.</summary>
[JsonConverter(typeof(IntOrStringConverter))]
public sealed record IntOrString
{
    private readonly long? _number;
    private readonly string _text;

    public IntOrString(long number)
    {
        _number = number;
        _text = number.ToString(CultureInfo.InvariantCulture);
    }

    public IntOrString(string text) => _text = text;

    public bool IsInt => _number is not null;

    /// <summary>Null if the value is a string, even a string of digits.</summary>
    public long? Number => _number;

    /// <summary>The string, or the number formatted as a string.</summary>
    public string Value => _text;

    public static implicit operator IntOrString(int number) => new((long)number);

    public static implicit operator IntOrString(string text) => new(text);

    public override string ToString() => _text;

    private sealed class IntOrStringConverter : JsonConverter<IntOrString>
    {
        public override IntOrString Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
            reader.TokenType == JsonTokenType.Number
                ? new IntOrString(reader.GetInt64())
                : new IntOrString(reader.GetString() ?? throw new JsonException("Expected a number or a string."));

        public override void Write(Utf8JsonWriter writer, IntOrString value, JsonSerializerOptions options)
        {
            if (value._number is { } number)
                writer.WriteNumberValue(number);
            else
                writer.WriteStringValue(value._text);
        }
    }
}
