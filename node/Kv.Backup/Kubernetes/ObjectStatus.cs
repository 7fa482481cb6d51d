using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Kv.Backup;

/// <summary>An old status would mislead controllers: an operator would take the old spec for one that it has already
/// carried out, and a CronJob would repeat its latest run.</summary>
internal static class ObjectStatus
{
    private const int GenerationField = 7;

    private static readonly JsonSerializerOptions Verbatim =
        new() { Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping, MaxDepth = ObjectFields.Deep.MaxDepth };

    /// <summary>Returns the old object as a user's edit of the present one: with its status, and a new generation.
    /// </summary>
    public static ByteString Keep(ByteString old, ByteString present)
    {
        if (ObjectFields.Of(old) is not { } then || ObjectFields.Of(present) is not { } now || then.Uid != now.Uid
            || then.Protobuf.IsEmpty != now.Protobuf.IsEmpty)
        {
            return old;
        }

        long generation = now.Metadata.Number(GenerationField, "generation") is > 0 and var last ? last + 1 : 0;
        return then.Protobuf.IsEmpty
            ? WithJson(old, Parse(present)["status"]?.DeepClone(), generation)
            : WithProtobuf(old, now.Status.Protobuf, generation);
    }

    /// <summary>Returns a CronJob as if it had just run.</summary>
    public static ByteString OfRun(ByteString old, DateTimeOffset time) => ObjectFields.Of(old)!.Value.Protobuf.IsEmpty
        ? WithJson(old, new JsonObject { ["lastScheduleTime"] = $"{time.UtcDateTime:s}Z" }, generation: 0)
        : WithProtobuf(old, Field(4, new Timestamp { Seconds = time.ToUnixTimeSeconds() }.ToByteArray()), 0);

    /// <param name="generation">0 keeps the old one.</param>
    private static ByteString WithJson(ByteString old, JsonNode? status, long generation)
    {
        JsonObject stored = Parse(old);
        if (status is null)
            stored.Remove("status");
        else
            stored["status"] = status;
        if (generation > 0)
            stored["metadata"]!["generation"] = generation;
        return ByteString.CopyFromUtf8(stored.ToJsonString(Verbatim));
    }

    private static JsonObject Parse(ByteString value) =>
        JsonNode.Parse(value.Span, documentOptions: ObjectFields.Deep)!.AsObject();

    // Protobuf takes the last of two values for a field.
    private static ByteString WithProtobuf(ByteString old, ReadOnlyMemory<byte> status, long generation)
    {
        ObjectFields then = ObjectFields.Of(old)!.Value;
        byte[] later = generation == 0 ? [] : Encode(output =>
        {
            output.WriteTag(GenerationField, WireFormat.WireType.Varint);
            output.WriteInt64(generation);
        });
        byte[] metadata = [.. then.Metadata.Protobuf.Span, .. later];
        byte[] raw = [.. Field(1, metadata), .. Field(2, then.Spec.Protobuf), .. Field(3, status)];
        ObjectFields type = ObjectFields.EnvelopeOf(old).Part(1, "typeMeta");
        return ByteString.CopyFrom([.. "k8s\0"u8, .. Field(1, type.Protobuf), .. Field(2, raw)]);
    }

    private static byte[] Field(int number, ReadOnlyMemory<byte> content) => Encode(output =>
    {
        output.WriteTag(number, WireFormat.WireType.LengthDelimited);
        output.WriteBytes(UnsafeByteOperations.UnsafeWrap(content));
    });

    private static byte[] Encode(Action<CodedOutputStream> write)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
            write(output);
        return bytes.ToArray();
    }
}
