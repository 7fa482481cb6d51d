using System.Formats.Asn1;
using System.Text;

namespace Kv.Testing.Certificates;

/// <summary>Builds ASN.1 values from their encoded parts. Unlike <see cref="AsnWriter"/>, it also builds invalid ones.
/// </summary>
public static class Der
{
    private const int Constructed = 0x20;
    private const int ContextSpecific = 0x80;

    public static byte[] True => Value((int)UniversalTagNumber.Boolean, [0xFF]);

    public static byte[] Sequence(params IEnumerable<byte[]> parts) =>
        Value(Constructed | (int)UniversalTagNumber.Sequence, Join(parts));

    public static byte[] Set(params IEnumerable<byte[]> parts) =>
        Value(Constructed | (int)UniversalTagNumber.Set, Join(parts));

    /// <summary>A numbered field that contains other values.</summary>
    public static byte[] Field(int number, params IEnumerable<byte[]> parts) =>
        Value(ContextSpecific | Constructed | number, Join(parts));

    /// <summary>A numbered field that contains plain bytes.</summary>
    public static byte[] PlainField(int number, byte[] content) => Value(ContextSpecific | number, content);

    public static byte[] Octets(byte[] content) => Value((int)UniversalTagNumber.OctetString, content);

    public static byte[] Bits(byte[] content) => Value((int)UniversalTagNumber.BitString, [0, .. content]);

    public static byte[] Text(UniversalTagNumber type, string text) => Value((int)type, Encoding.UTF8.GetBytes(text));

    public static byte[] Id(string id) => Write(writer => writer.WriteObjectIdentifier(id));

    public static byte[] Number(long number) => Write(writer => writer.WriteInteger(number));

    public static byte[] Time(DateTimeOffset time) => Write(writer => writer.WriteUtcTime(time));

    private static byte[] Join(IEnumerable<byte[]> parts) => [.. parts.SelectMany(part => part)];

    // An octet string takes any content, and only its first byte differs from the value that is wanted.
    private static byte[] Value(int tag, byte[] content) =>
        [(byte)tag, .. Write(writer => writer.WriteOctetString(content)).AsSpan(1)];

    private static byte[] Write(Action<AsnWriter> write)
    {
        var writer = new AsnWriter(AsnEncodingRules.DER);
        write(writer);
        return writer.Encode();
    }
}
