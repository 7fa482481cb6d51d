using System.Buffers;
using System.Globalization;
using System.Text.Encodings.Web;
using System.Text.Json;
using Google.Protobuf.Reflection;
using Grpc.Core;
using Kv.Wire;
using Microsoft.AspNetCore.WebUtilities;

namespace Kv.Server.Gateway;

/// <summary>Converts a serialized protobuf message to JSON. Fields use their .proto names, and default values are
/// omitted. 64-bit numbers become strings, bytes become base64, and enums are written by name.</summary>
internal static class JsonResponse
{
    public static JsonWriterOptions Options { get; } = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        SkipValidation = true,
    };

    /// <summary>Writes one message. In a streaming response, each message is wrapped in an object with a single
    /// property.</summary>
    public static void Write(
        IBufferWriter<byte> json, ReadOnlySpan<byte> message, MessageDescriptor type, string? wrapper = null)
    {
        using var writer = new Utf8JsonWriter(json, Options);
        if (wrapper is not null)
        {
            writer.WriteStartObject();
            writer.WritePropertyName(wrapper);
        }

        WriteMessage(writer, message, type);
        if (wrapper is not null)
            writer.WriteEndObject();
    }

    /// <summary>Formats an error, either as a whole response or as the last item of a streaming response.</summary>
    public static byte[] OfError(int code, string message, bool isOfMany)
    {
        var json = new ArrayBufferWriter<byte>();
        using (var writer = new Utf8JsonWriter(json, Options))
        {
            writer.WriteStartObject();
            if (isOfMany)
                writer.WriteStartObject("error");
            writer.WriteNumber("code", code);
            writer.WriteString("message", message);
            if (isOfMany)
            {
                // etcd dropped these after 3.5. Without them, lua-resty-etcd throws instead of trying another member.
                int status = GatewayStatus.ToHttp((StatusCode)code);
                writer.WriteNumber("grpc_code", code);
                writer.WriteNumber("http_code", status);
                writer.WriteString("http_status", ReasonPhrases.GetReasonPhrase(status));
                writer.WriteEndObject();
            }

            writer.WriteEndObject();
        }

        return json.WrittenSpan.ToArray();
    }

    // Scans the message once per field, because JSON needs a repeated field's values together and protobuf may
    // interleave them. Skipping a field is cheap.
    private static void WriteMessage(Utf8JsonWriter writer, ReadOnlySpan<byte> message, MessageDescriptor type)
    {
        writer.WriteStartObject();
        foreach (FieldDescriptor field in type.Fields.InDeclarationOrder())
        {
            bool isBegun = false;
            var reader = new ProtoReader(message);
            while (reader.MoveNext())
            {
                if (reader.Field != field.FieldNumber)
                    continue;

                Begin(writer, field, ref isBegun);
                WriteValue(writer, ref reader, field);
            }

            Invariant.Require(!reader.IsMalformed);
            if (isBegun && field.IsRepeated)
                writer.WriteEndArray();
        }

        writer.WriteEndObject();
    }

    private static void Begin(Utf8JsonWriter writer, FieldDescriptor field, ref bool isBegun)
    {
        Invariant.Require(!isBegun || field.IsRepeated);
        if (!isBegun)
            writer.WritePropertyName(field.Name);
        if (!isBegun && field.IsRepeated)
            writer.WriteStartArray();
        isBegun = true;
    }

    /// <summary>Writes the reader's current value. For a repeated field, that is one element.</summary>
    public static void WriteValue(Utf8JsonWriter writer, ref ProtoReader reader, FieldDescriptor field)
    {
        switch (field.FieldType)
        {
            case FieldType.Message:
                WriteMessage(writer, reader.Span(), field.MessageType);
                break;
            case FieldType.Bytes:
                writer.WriteBase64StringValue(reader.Span());
                break;
            case FieldType.String:
                writer.WriteStringValue(reader.Span());
                break;
            case FieldType.Bool:
                writer.WriteBooleanValue(reader.Boolean());
                break;
            case FieldType.Int64:
                writer.WriteStringValue(reader.Int64().ToString(CultureInfo.InvariantCulture));
                break;
            case FieldType.UInt64:
                ulong number = unchecked((ulong)reader.Int64());
                writer.WriteStringValue(number.ToString(CultureInfo.InvariantCulture));
                break;
            case FieldType.Int32:
                writer.WriteNumberValue(reader.Int32());
                break;
            case FieldType.UInt32:
                writer.WriteNumberValue(unchecked((uint)reader.Int64()));
                break;
            case FieldType.Enum:
                WriteEnum(writer, reader.Int32(), field.EnumType);
                break;
            default:
                throw new NotSupportedException($"The response field {field.FullName} has an unsupported type.");
        }
    }

    private static void WriteEnum(Utf8JsonWriter writer, int number, EnumDescriptor type)
    {
        if (type.FindValueByNumber(number) is { } value)
            writer.WriteStringValue(value.Name);
        else
            writer.WriteNumberValue(number);
    }
}
