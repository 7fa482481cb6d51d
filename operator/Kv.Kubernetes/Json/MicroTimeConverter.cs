using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Kv.Kubernetes.Json;

/// <summary>Converts the API's MicroTime, which must have exactly six fractional digits.</summary>
public sealed class MicroTimeConverter : JsonConverter<DateTime>
{
    private static readonly JsonSerializerOptions Options =
        new(JsonSerializerOptions.Default) { Converters = { new MicroTimeConverter() } };

    public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        TimeConverter.Parse(reader.GetString());

    public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        writer.WriteStringValue(ToText(value));

    /// <summary>Formats a time for the API. DateTimeKind.Unspecified is treated as local time.</summary>
    public static string ToText(DateTime time) =>
        time.ToUniversalTime().ToString("yyyy-MM-dd'T'HH:mm:ss.ffffff'Z'", CultureInfo.InvariantCulture);

    /// <summary>Returns a converter for <c>DateTime</c> or <c>DateTime?</c>.</summary>
    internal static JsonConverter For(Type type) => Options.GetConverter(type);
}
