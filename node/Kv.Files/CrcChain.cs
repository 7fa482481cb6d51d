namespace Kv.Files;

/// <summary>Computes the <see cref="Crc32C"/> of consecutive pieces from their checksums and lengths alone. Appending n
/// bytes multiplies the earlier checksum by x^(8n), modulo the polynomial.</summary>
public sealed class CrcChain(uint first)
{
    private const uint Polynomial = 0x82F63B78; // bit 31 is x^0
    private const uint One = 1u << 31;

    private readonly uint[] _factors = new uint[1 << 14]; // by length; 0 until it is needed

    public uint Value { get; private set; } = first;

    public void Append(uint crc, int length)
    {
        if (length < _factors.Length && _factors[length] == 0)
            _factors[length] = FactorOf(length);
        Value = Multiply(Value, length < _factors.Length ? _factors[length] : FactorOf(length)) ^ crc;
    }

    /// <summary>Appends two pieces whose checksums are not known.</summary>
    public void Append(ReadOnlySpan<byte> one, ReadOnlySpan<byte> other) =>
        Value = Crc32C.Append(Crc32C.Append(Value, one), other);

    private static uint FactorOf(int length)
    {
        uint factor = One;
        for (uint square = One >> 8; length > 0; length >>= 1, square = Multiply(square, square))
        {
            if ((length & 1) != 0)
                factor = Multiply(factor, square);
        }

        return factor;
    }

    private static uint Multiply(uint left, uint right)
    {
        uint product = 0;
        for (int bit = 31; bit >= 0; bit--)
        {
            product ^= ((left >> bit) & 1) * right;
            right = (right >> 1) ^ ((right & 1) * Polynomial);
        }

        return product;
    }
}
