using System.Text.Json.Nodes;
using Google.Protobuf;
using Google.Protobuf.WellKnownTypes;

namespace Kv.Backup;

/// <summary>A CronJob with its old status would repeat its latest run, because the status says when it last ran.
/// </summary>
internal static class CronJobs
{
    /// <summary>Returns the old CronJob with the status of the present one, or else as if it had just run.</summary>
    public static ByteString Resume(ByteString old, ByteString? present, DateTimeOffset now)
    {
        ObjectFields then = ObjectFields.Of(old)!.Value;
        ObjectFields? same = present is not null && ObjectFields.Of(present) is { } live && live.Uid == then.Uid
            ? live
            : null;
        if (then.Protobuf.IsEmpty)
        {
            JsonNode job = JsonNode.Parse(old.Span)!;
            job["status"] = same is { Protobuf.IsEmpty: true }
                ? JsonNode.Parse(present!.Span)!["status"]?.DeepClone()
                : new JsonObject { ["lastScheduleTime"] = $"{now.UtcDateTime:s}Z" };
            return ByteString.CopyFromUtf8(job.ToJsonString());
        }

        ReadOnlyMemory<byte> status = same is { Protobuf.IsEmpty: false }
            ? same.Value.Status.Protobuf
            : Field(4, new Timestamp { Seconds = now.ToUnixTimeSeconds() }.ToByteArray());
        byte[] raw = [.. Field(1, then.Metadata.Protobuf), .. Field(2, then.Spec.Protobuf), .. Field(3, status)];
        ObjectFields type = ObjectFields.EnvelopeOf(old).Part(1, "typeMeta");
        return ByteString.CopyFrom([.. "k8s\0"u8, .. Field(1, type.Protobuf), .. Field(2, raw)]);
    }

    private static byte[] Field(int number, ReadOnlyMemory<byte> content)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            output.WriteTag(number, WireFormat.WireType.LengthDelimited);
            output.WriteBytes(UnsafeByteOperations.UnsafeWrap(content));
        }

        return bytes.ToArray();
    }
}
