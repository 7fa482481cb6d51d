using System.IO.Compression;

namespace Kv.Operator.Access.Credentials;

/// <summary>Compresses the operator's records, so that thousands of them fit into one Secret.</summary>
internal static class PackedData
{
    /// <summary>More than the JSON of any full Secret that the operator writes.</summary>
    private const int BytesMax = 12 << 20;

    public static byte[] Pack(byte[] data)
    {
        using var compressed = new MemoryStream();
        using (var target = new GZipStream(compressed, CompressionLevel.Optimal))
            target.Write(data);
        return compressed.ToArray();
    }

    /// <summary>Returns the data, which is cut off if it is too long.</summary>
    /// <exception cref="InvalidDataException">The data is damaged.</exception>
    public static byte[] Unpack(byte[] compressed)
    {
        using var source = new GZipStream(new MemoryStream(compressed), CompressionMode.Decompress);
        using var data = new MemoryStream();
        Span<byte> chunk = stackalloc byte[4096];
        while (data.Length < BytesMax && source.Read(chunk) is > 0 and int count)
            data.Write(chunk[..count]);
        return data.ToArray();
    }
}
