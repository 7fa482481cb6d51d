using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace Kv.Grpc.Discovery;

/// <summary>Looks up DNS records with the C library's resolver. Unlike .NET's own queries, it follows the search
/// domains of <c>/etc/resolv.conf</c>. It retries truncated responses over TCP.
/// <code>
///   message   id:2 flags:2 questions:2 answers:2 authorities:2 additionals:2 question* answer* ...
///   question  name type:2 class:2
///   answer    name type:2 class:2 ttl:4 length:2 prefix name
/// </code></summary>
public static unsafe class DnsQuery
{
    private const int InternetClass = 1;
    private const int HeaderBytes = 12;
    private const int NameBytesMax = 1025;

    private static readonly delegate* unmanaged<byte*, int, int, byte*, int, int> Search =
        (delegate* unmanaged<byte*, int, int, byte*, int, int>)FindFunction("res_search");

    private static readonly delegate* unmanaged<byte*, byte*, byte*, byte*, int, int> Expand =
        (delegate* unmanaged<byte*, byte*, byte*, byte*, int, int>)FindFunction("dn_expand");

    /// <summary>Blocks until the name server responds. Empty if the lookup fails or finds no records.</summary>
    /// <param name="type">A record type whose data ends with a name, such as SRV or PTR.</param>
    /// <param name="prefixBytes">The length of the data before that name.</param>
    /// <returns>Each record's data. The names have no trailing dot.</returns>
    public static IReadOnlyList<(byte[] Prefix, string Name)> Lookup(string name, int type, int prefixBytes)
    {
        byte[] message = new byte[ushort.MaxValue];
        int length;
        fixed (byte* question = Encoding.UTF8.GetBytes(name + '\0'), answer = message)
            length = Search(question, InternetClass, type, answer, message.Length);
        try
        {
            return length < HeaderBytes ? [] : Parse(message.AsSpan(0, length), type, prefixBytes);
        }
        catch (ArgumentOutOfRangeException)
        {
            return []; // the response is malformed
        }
    }

    private static List<(byte[] Prefix, string Name)> Parse(ReadOnlySpan<byte> message, int type, int prefixBytes)
    {
        int offset = HeaderBytes;
        for (int left = Number(message, 4); left > 0; left--)
        {
            ReadName(message, ref offset);
            offset += 4;
        }

        var records = new List<(byte[], string)>();
        for (int left = Number(message, 6); left > 0; left--)
        {
            ReadName(message, ref offset);
            int data = offset + 10;
            int target = data + prefixBytes;
            if (Number(message, offset) == type)
                records.Add((message.Slice(data, prefixBytes).ToArray(), ReadName(message, ref target)));
            offset = data + Number(message, offset + 8);
        }

        return records;
    }

    private static int Number(ReadOnlySpan<byte> message, int offset) =>
        BinaryPrimitives.ReadUInt16BigEndian(message[offset..]);

    private static string ReadName(ReadOnlySpan<byte> message, ref int offset)
    {
        ArgumentOutOfRangeException.ThrowIfGreaterThanOrEqual(offset, message.Length);
        byte[] name = new byte[NameBytesMax];
        fixed (byte* start = message, expanded = name)
        {
            int length = Expand(start, start + message.Length, start + offset, expanded, name.Length);
            ArgumentOutOfRangeException.ThrowIfNegative(length);
            offset += length;
        }

        return Encoding.ASCII.GetString(name, 0, Array.IndexOf(name, (byte)0));
    }

    // Before glibc 2.34, the resolver is a library of its own, and its functions have a prefix.
    private static nint FindFunction(string name) =>
        NativeLibrary.TryGetExport(NativeLibrary.Load("libc.so.6"), name, out nint function)
            ? function
            : NativeLibrary.GetExport(NativeLibrary.Load("libresolv.so.2"), $"__{name}");
}
