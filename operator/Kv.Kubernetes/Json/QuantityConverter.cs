using System.Text.Json;
using System.Text.Json.Serialization;
using k8s.Models;
using Kv.Kubernetes.Entities;

namespace Kv.Kubernetes.Json;

/// <summary>Reads and writes quantities without changing their spelling.</summary>
internal sealed class QuantityConverter : JsonConverter<ResourceQuantity>
{
    public override ResourceQuantity Read(ref Utf8JsonReader reader, Type type, JsonSerializerOptions options) =>
        new ExactQuantity(reader.TokenType switch
        {
            JsonTokenType.String => reader.GetString()!,
            JsonTokenType.Number => JsonElement.ParseValue(ref reader).GetRawText(),
            _ => throw new JsonException("A quantity must be a string or a number."),
        });

    public override void Write(Utf8JsonWriter writer, ResourceQuantity value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value.ToString());
}
