using System.Globalization;
using System.Text;
using Google.Protobuf;

namespace Kv.Ctl.Formats;

/// <summary>Builds a JSON object byte for byte as Go does. <c>Add</c> omits empty values, like Go's "omitempty";
/// <c>Set</c> always writes the property.</summary>
internal sealed class JsonText
{
    private readonly StringBuilder _properties = new();

    public static string Array(IEnumerable<object> items) => $"[{string.Join(',', items)}]";

    public static string Quote(ByteString bytes) => $"\"{bytes.ToBase64()}\"";

    public static string Quote(string text)
    {
        var quoted = new StringBuilder("\"");
        foreach (char letter in text)
        {
            if ("\"\\\b\f\n\r\t".IndexOf(letter) is >= 0 and int index)
                quoted.Append('\\').Append("\"\\bfnrt"[index]);
            else if (letter is < ' ' or '<' or '>' or '&' or '\u2028' or '\u2029')
                quoted.Append(CultureInfo.InvariantCulture, $"\\u{(int)letter:x4}");
            else
                quoted.Append(letter);
        }

        return quoted.Append('"').ToString();
    }

    public JsonText SetRaw(string name, string json)
    {
        Next().Append('"').Append(name).Append("\":").Append(json);
        return this;
    }

    public JsonText Set(string name, Int128 value) => SetRaw(name, $"{value}");

    public JsonText Set(string name, bool value) => SetRaw(name, value ? "true" : "false");

    public JsonText Set(string name, string value) => SetRaw(name, Quote(value));

    public JsonText Add(string name, Int128 value) => value == 0 ? this : Set(name, value);

    public JsonText Add(string name, bool value) => value ? Set(name, value) : this;

    public JsonText Add(string name, string value) => value.Length == 0 ? this : Set(name, value);

    public JsonText Add(string name, ByteString value) => value.IsEmpty ? this : SetRaw(name, Quote(value));

    public JsonText Add(string name, JsonText? value) => value is null ? this : SetRaw(name, value.ToString());

    public JsonText Add(string name, IReadOnlyList<string> items) => Add(name, items, Quote);

    public JsonText Add<T>(string name, IReadOnlyList<T> items, Func<T, object> toJson) =>
        items.Count == 0 ? this : SetRaw(name, Array(items.Select(toJson)));

    public JsonText Merge(JsonText other)
    {
        if (other._properties.Length > 0)
            Next().Append(other._properties);
        return this;
    }

    public override string ToString() => $"{{{_properties}}}";

    private StringBuilder Next() => _properties.Length == 0 ? _properties : _properties.Append(',');
}
