using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Json;

/// <summary>Converts the API's Time (RFC 3339 in UTC). Writes whole seconds and reads any number of fractional digits.
/// </summary>
public sealed class TimeConverter : JsonConverter<DateTime>
{
    public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Parse(reader.GetString());

    public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        writer.WriteStringValue(ToText(value));

    /// <summary>Formats a time for the API. DateTimeKind.Unspecified is treated as local time.</summary>
    public static string ToText(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);

    /// <exception cref="JsonException">The text is not a time.</exception>
    internal static DateTime Parse(string? text)
    {
        const DateTimeStyles Utc = DateTimeStyles.AdjustToUniversal | DateTimeStyles.AssumeUniversal;
        return DateTime.TryParse(text, CultureInfo.InvariantCulture, Utc, out DateTime time)
            ? time
            : throw new JsonException($"'{text}' is not an RFC 3339 timestamp.");
    }
}
