using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using k8s.Models;

namespace Kv.Kubernetes.Json;

/// <summary>JSON serialization of API objects.</summary>
public static class KubernetesJson
{
    /// <summary>The deepest nesting that is accepted. The schemas of custom resources nest deeper than the serializer's
    /// default limit of 64.</summary>
    private const int DepthMax = 256;

    public static JsonSerializerOptions Options { get; } = Create();

    /// <summary>Removes the parts of an object that this process never needs. It runs on each object of a list before
    /// the next object is read, which limits the peak memory. Only a program's entry point may set it.</summary>
    public static Action<IMetadata<V1ObjectMeta>>? Trim { get; set; }

    /// <exception cref="JsonException">The text is not an object of this type.</exception>
    public static T Deserialize<T>(string json) =>
        JsonSerializer.Deserialize<T>(json, Options)
        ?? throw new JsonException($"Expected {typeof(T).Name}, got null.");

    /// <inheritdoc cref="Deserialize{T}(string)"/>
    public static T Deserialize<T>(ReadOnlySpan<byte> json) =>
        JsonSerializer.Deserialize<T>(json, Options)
        ?? throw new JsonException($"Expected {typeof(T).Name}, got null.");

    public static string Serialize<T>(T value) => JsonSerializer.Serialize(value, Options);

    public static byte[] SerializeToUtf8Bytes<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    public static JsonNode SerializeToNode<T>(T value) =>
        JsonSerializer.SerializeToNode(value, Options) ?? throw new JsonException("Expected an object, got null.");

    /// <summary>Makes a deep copy. Cached objects are shared, so clone them before modifying them.</summary>
    public static T Clone<T>(T value) => Deserialize<T>(SerializeToUtf8Bytes(value));

    private static JsonSerializerOptions Create()
    {
        var options = new JsonSerializerOptions
        {
            PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
            DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
            Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
            MaxDepth = DepthMax,
            Converters =
            {
                new TimeConverter(), new QuantityConverter(), new JsonStringEnumConverter(),
                new SharedStringConverter(),
            },
            TypeInfoResolver = new DefaultJsonTypeInfoResolver { Modifiers = { ModelContracts.Apply } },
        };
        options.MakeReadOnly();
        return options;
    }
}
