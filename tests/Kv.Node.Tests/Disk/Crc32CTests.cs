using Kv.Files;

namespace Kv.Node.Tests.Disk;

public sealed class Crc32CTests
{
    [Fact]
    public void The_checksum_of_every_length_is_that_of_the_polynomial()
    {
        byte[] data = new byte[13_000];
        new Random(1).NextBytes(data);
        uint bitwise = uint.MaxValue;
        for (int length = 1; length <= data.Length; length++)
        {
            bitwise ^= data[length - 1];
            for (int bit = 0; bit < 8; bit++)
                bitwise = (bitwise >> 1) ^ ((bitwise & 1) * 0x82F63B78);
            Assert.Equal(~bitwise, Crc32C.Append(Crc32C.Compute(data.AsSpan(0, 1)), data.AsSpan(1..length)));
            Assert.Equal(~bitwise, Crc32C.AppendPortably(0, data.AsSpan(0, length)));
        }
    }
}
