using Google.Protobuf;
using Kv.Testing;
using Kv.Wire;

namespace Kv.Node.Tests.Protobuf;

public sealed class ProtoCodecTests
{
    [Theory]
    [Seeds(20)]
    public void Fields_are_written_as_Google_Protobuf_writes_them_and_read_back(int seed)
    {
        var random = new Random(seed);
        (int Field, ulong Number, byte[] Bytes)[] fields =
        [
            .. Enumerable.Range(0, 50).Select(_ => (
                random.Next(1, 1 << random.Next(1, 12)),
                ~(ulong)random.NextInt64() >> random.Next(64),
                random.GetItems<byte>([0, 8, 255], random.Next(200)))),
        ];
        using var expected = new MemoryStream();
        using var google = new CodedOutputStream(expected);
        var writer = new ProtoWriter(new byte[20_000]);
        foreach ((int field, ulong number, byte[] bytes) in fields)
        {
            writer.ExplicitNumber(field, number);
            writer.ExplicitBytes(field, bytes);
            google.WriteTag(field, WireFormat.WireType.Varint);
            google.WriteUInt64(number);
            google.WriteTag(field, WireFormat.WireType.LengthDelimited);
            google.WriteBytes(ByteString.CopyFrom(bytes));
        }

        google.Flush();
        byte[] message = writer.WrittenSpan.ToArray();
        Assert.Equal(expected.ToArray(), message);

        var reader = new ProtoReader(message);
        foreach ((int field, ulong number, byte[] bytes) in fields)
        {
            Assert.True(reader.MoveNext());
            Assert.Equal(field, reader.Field);
            if (random.Next(2) == 0)
                Assert.Equal(number, reader.UInt64());
            Assert.True(reader.MoveNext());
            if (random.Next(2) == 0)
                Assert.Equal(bytes, reader.Slice(message).ToArray());
        }

        Assert.False(reader.MoveNext());
        Assert.False(reader.IsMalformed);
    }

    [Theory]
    [InlineData("1501020304 0807", 7L)] // after an unknown fixed32
    [InlineData("110102030405060708 0807", 7L)] // after an unknown fixed64
    [InlineData("0807 13 0801 1b1c 14", 7L)] // before unknown nested groups
    [InlineData("0a0107", null)] // wrong wire type
    [InlineData("0807 120501", null)] // the unread last field is cut off
    [InlineData("0807 10", null)]
    [InlineData("0807 13", null)]
    [InlineData("0807 131c", null)] // another group's end
    [InlineData("0007", null)] // field zero
    [InlineData("08ffffffffffffffffffff01", null)] // a varint of eleven bytes
    public void Unknown_fields_are_skipped_and_malformed_ones_reported(string hex, long? expected)
    {
        long found = 0;
        var reader = new ProtoReader(Convert.FromHexString(hex.Replace(" ", "", StringComparison.Ordinal)));
        while (reader.MoveNext())
        {
            if (reader.Field == 1)
                found = reader.Int64();
        }

        Assert.Equal(expected, reader.IsMalformed ? null : found);
    }
}
