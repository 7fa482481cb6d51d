using System.Text.Json;
using System.Text.Json.Serialization;
using k8s.Models;

namespace Kv.Kubernetes.Client;

/// <summary>An item of a list or watch: either the object, or its identity and deserialization error. This keeps one
/// malformed object from failing the whole response.</summary>
[JsonConverter(typeof(ReadableItemConverter))]
internal sealed record ReadableItem<T>(T? Entity, UnreadableObject? Failure)
    where T : class;

internal sealed class ReadableItemConverter : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) =>
        typeToConvert.IsGenericType && typeToConvert.GetGenericTypeDefinition() == typeof(ReadableItem<>);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(
            typeof(Converter<>).MakeGenericType(typeToConvert.GetGenericArguments()))!;

    private sealed class Converter<T> : JsonConverter<ReadableItem<T>>
        where T : class
    {
        public override ReadableItem<T> Read(
            ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
        {
            Utf8JsonReader start = reader;
            try
            {
                return new ReadableItem<T>(JsonSerializer.Deserialize<T>(ref reader, options), Failure: null);
            }
            catch (JsonException exception)
            {
                reader = start;
                V1ObjectMeta metadata = JsonSerializer.Deserialize<Named>(ref reader, options)!.Metadata;
                var key = new ObjectKey(metadata.NamespaceProperty, metadata.Name ?? "");
                return new ReadableItem<T>(
                    Entity: null,
                    new UnreadableObject(WatchEventType.Added, key, metadata.ResourceVersion, exception.Message));
            }
        }

        public override void Write(Utf8JsonWriter writer, ReadableItem<T> value, JsonSerializerOptions options) =>
            JsonSerializer.Serialize(writer, value.Entity, options);
    }

    /// <summary>The fields that identify an object, which are read on their own when the whole object cannot be
    /// read.</summary>
    private sealed class Named
    {
        public V1ObjectMeta Metadata { get; set; } = new();
    }
}
