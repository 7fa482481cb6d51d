using Google.Protobuf;

namespace Kv.Ctl.Formats;

/// <summary>Writes a value, or the properties of an object, and returns the writer.</summary>
internal delegate JsonWriter JsonPart<in T>(JsonWriter json, T value);

/// <summary>Writes one JSON value byte for byte as Go does, whose escapes differ from those of System.Text.Json.
/// <c>Add</c> omits empty values, like Go's "omitempty"; <c>Set</c> always writes the property.</summary>
internal sealed class JsonWriter(TextOutput output)
{
    private const string Escaped = "\"\\\b\f\n\r\t";
    private const string EscapeLetters = "\"\\bfnrt";

    private bool _needsComma;

    /// <summary>Begins a property. Its value must follow.</summary>
    public JsonWriter Name(string name)
    {
        BeginValue().Append("\""u8).Append(name).Append("\":"u8);
        _needsComma = false;
        return this;
    }

    public JsonWriter Object<T>(T value, JsonPart<T> properties) => properties(Open("{"u8), value).Close("}"u8);

    public JsonWriter Array<T>(IReadOnlyList<T> items, JsonPart<T> item)
    {
        Open("["u8);
        for (int index = 0; index < items.Count; index++)
            item(this, items[index]);
        return Close("]"u8);
    }

    public JsonWriter Objects<T>(IReadOnlyList<T> items, JsonPart<T> properties) =>
        Array(items, (json, item) => json.Object(item, properties));

    public JsonWriter Null() => Literal("null"u8);

    public JsonWriter Base64(ByteString bytes)
    {
        BeginValue().Append("\""u8).AppendBase64(bytes.Span).Append("\""u8);
        return this;
    }

    public JsonWriter Text(string value)
    {
        BeginValue().Append("\""u8);
        int start = 0;
        for (int index = 0; index < value.Length; index++)
        {
            if (EscapeOf(value[index]) is not { } escape)
                continue;
            output.Append(value.AsSpan(start..index)).Append(escape);
            start = index + 1;
        }

        output.Append(value.AsSpan(start)).Append("\""u8);
        return this;
    }

    public JsonWriter Set(string name, long value)
    {
        Name(name).BeginValue().Append(value);
        return this;
    }

    public JsonWriter Set(string name, ulong value)
    {
        Name(name).BeginValue().Append(value);
        return this;
    }

    public JsonWriter Set(string name, bool value) => Name(name).Literal(value ? "true"u8 : "false"u8);

    public JsonWriter Set(string name, string value) => Name(name).Text(value);

    public JsonWriter Add(string name, long value) => value == 0 ? this : Set(name, value);

    public JsonWriter Add(string name, ulong value) => value == 0 ? this : Set(name, value);

    public JsonWriter Add(string name, bool value) => value ? Set(name, value) : this;

    public JsonWriter Add(string name, string value) => value.Length == 0 ? this : Set(name, value);

    public JsonWriter Add(string name, ByteString value) => value.IsEmpty ? this : Name(name).Base64(value);

    public JsonWriter Add(string name, IReadOnlyList<string> items) =>
        items.Count == 0 ? this : Name(name).Array(items, (json, item) => json.Text(item));

    public JsonWriter AddObject<T>(string name, T? value, JsonPart<T> properties)
        where T : class => value is null ? this : Name(name).Object(value, properties);

    public JsonWriter AddObjects<T>(string name, IReadOnlyList<T> items, JsonPart<T> properties) =>
        items.Count == 0 ? this : Name(name).Objects(items, properties);

    private static string? EscapeOf(char letter)
    {
        if (Escaped.IndexOf(letter) is >= 0 and int index)
            return $"\\{EscapeLetters[index]}";
        return letter is < ' ' or '<' or '>' or '&' or '\u2028' or '\u2029' ? $"\\u{(int)letter:x4}" : null;
    }

    private TextOutput BeginValue()
    {
        if (_needsComma)
            output.Append(","u8);
        _needsComma = true;
        return output;
    }

    private JsonWriter Literal(ReadOnlySpan<byte> word)
    {
        BeginValue().Append(word);
        return this;
    }

    private JsonWriter Open(ReadOnlySpan<byte> bracket)
    {
        BeginValue().Append(bracket);
        _needsComma = false;
        return this;
    }

    private JsonWriter Close(ReadOnlySpan<byte> bracket)
    {
        output.Append(bracket);
        _needsComma = true;
        return this;
    }
}
