using System.Buffers.Binary;
using System.Runtime.InteropServices;
using System.Text;

namespace Kv.Grpc.Discovery;

/// <summary>A DNS SRV record (RFC 2782). .NET cannot look these up, so the C library's resolver does. It follows
/// <c>/etc/resolv.conf</c>, including search domains, and retries truncated responses over TCP.
/// <code>
///   message   id:2 flags:2 questions:2 answers:2 authorities:2 additionals:2 question* answer* ...
///   question  name type:2 class:2
///   answer    name type:2 class:2 ttl:4 length:2 priority:2 weight:2 port:2 target
/// </code></summary>
/// <param name="Target">The host name, without a trailing dot.</param>
public sealed unsafe partial record SrvRecord(string Target, int Port, int Priority, int Weight)
{
    private const string Library = "libc";
    private const int InternetClass = 1;
    private const int SrvType = 33;
    private const int HeaderBytes = 12;
    private const int NameBytesMax = 1025;

    /// <summary>Blocks until the name server responds. Empty if the lookup fails or finds no records.</summary>
    /// <param name="name">For example <c>_etcd-client._tcp.example.com</c>.</param>
    public static IReadOnlyList<SrvRecord> Lookup(string name)
    {
        byte[] message = new byte[ushort.MaxValue];
        int length = Search(name, InternetClass, SrvType, message, message.Length);
        try
        {
            return length < HeaderBytes ? [] : Parse(message.AsSpan(0, length));
        }
        catch (ArgumentOutOfRangeException)
        {
            return []; // the response is malformed
        }
    }

    private static List<SrvRecord> Parse(ReadOnlySpan<byte> message)
    {
        int offset = HeaderBytes;
        for (int left = Number(message, 4); left > 0; left--)
        {
            ReadName(message, ref offset);
            offset += 4;
        }

        var records = new List<SrvRecord>();
        for (int left = Number(message, 6); left > 0; left--)
        {
            ReadName(message, ref offset);
            int data = offset + 10;
            int target = data + 6;

            // The root as the target means that the domain does not offer the service.
            if (Number(message, offset) == SrvType && ReadName(message, ref target) is { Length: > 0 } host)
                records.Add(new(host, Number(message, data + 4), Number(message, data), Number(message, data + 2)));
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
        fixed (byte* start = message)
        {
            int length = Expand(start, start + message.Length, start + offset, name, name.Length);
            ArgumentOutOfRangeException.ThrowIfNegative(length);
            offset += length;
        }

        return Encoding.ASCII.GetString(name, 0, Array.IndexOf(name, (byte)0));
    }

    [LibraryImport(Library, EntryPoint = "res_search", StringMarshalling = StringMarshalling.Utf8)]
    private static partial int Search(string name, int recordClass, int type, [Out] byte[] message, int length);

    [LibraryImport(Library, EntryPoint = "dn_expand")]
    private static partial int Expand(byte* message, byte* end, byte* compressed, [Out] byte[] name, int length);
}
