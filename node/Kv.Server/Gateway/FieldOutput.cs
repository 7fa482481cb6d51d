using System.Buffers;
using Kv.Wire;

namespace Kv.Server.Gateway;

/// <summary>The protobuf field that receives a JSON value. As in proto3, a zero or empty value is omitted unless the
/// field's presence is significant.</summary>
internal readonly struct FieldOutput(IBufferWriter<byte> message, int field, bool isAlways)
{
    public void Number(ulong value)
    {
        if (value == 0 && !isAlways)
            return;
        var writer = new ProtoWriter(message.GetSpan(ProtoWriter.FieldBytesMax));
        writer.ExplicitNumber(field, value);
        message.Advance(writer.Written);
    }

    /// <summary>Writes bytes, a string or a nested message. An empty message still counts as present.</summary>
    public void Bytes(ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty && !isAlways)
            return;
        var writer = new ProtoWriter(message.GetSpan(ProtoWriter.FieldBytesMax + value.Length));
        writer.ExplicitBytes(field, value);
        message.Advance(writer.Written);
    }
}
