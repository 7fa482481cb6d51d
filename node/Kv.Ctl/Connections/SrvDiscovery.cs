using System.Text;
using Kv.Ctl.Terminals;
using static System.Buffers.Binary.BinaryPrimitives;

namespace Kv.Ctl.Connections;

/// <summary>Finds endpoints in DNS SRV records. .NET cannot query those, so the C library does (RFC 1035, 2782).
/// <code>
/// response  header (12) | name, type (2), class (2) | records
/// record    name | type (2) | class (2) | TTL (4) | length (2) | priority (2) | weight (2) | port (2) | target
/// </code></summary>
internal static class SrvDiscovery
{
    private const int InternetClass = 1;
    private const int SrvType = 33;
    private const int PointerMark = 0xc0;
    private const int LabelsMax = 256;

    public static string[] Find(string domain, string serviceName, bool allowsPlainText)
    {
        string suffix = $"{(serviceName.Length > 0 ? "-" : "")}{serviceName}._tcp.{domain}";
        List<string> found = [.. Query("_etcd-client-ssl" + suffix).Select(address => "https://" + address)];
        if (allowsPlainText)
            found.AddRange(Query("_etcd-client" + suffix).Select(address => "http://" + address));
        return found.Count > 0
            ? [.. found]
            : throw new CommandException(ExitCode.Error, $"dns lookup errors: no usable SRV records in {domain}");
    }

    /// <summary>Returns HOST:PORT for each SRV record, or nothing if the response is malformed.</summary>
    internal static List<string> Parse(ReadOnlySpan<byte> response)
    {
        try
        {
            List<string> addresses = [];
            int offset = ReadName(response, 12).End + 4;
            for (int count = ReadUInt16BigEndian(response[6..]); count > 0; count--)
            {
                offset = ReadName(response, offset).End;
                ReadOnlySpan<byte> record = response[offset..];
                if (ReadUInt16BigEndian(record) == SrvType)
                    addresses.Add($"{ReadName(response, offset + 16).Name}:{ReadUInt16BigEndian(record[14..])}");
                offset += 10 + ReadUInt16BigEndian(record[8..]);
            }

            return addresses;
        }
        catch (Exception failure) when (failure is ArgumentOutOfRangeException or InvalidDataException)
        {
            return [];
        }
    }

    private static List<string> Query(string name)
    {
        byte[] response = new byte[ushort.MaxValue];
        int length = Libc.QueryDns(name, InternetClass, SrvType, response, response.Length);
        return length < 0 ? [] : Parse(response.AsSpan(0, length));
    }

    private static (string Name, int End) ReadName(ReadOnlySpan<byte> response, int offset)
    {
        string name = "";
        int? end = null;
        for (int step = 0; step < LabelsMax && offset < response.Length; step++)
        {
            int length = response[offset];
            if (length == 0)
                return (name, end ?? offset + 1);
            if (length >= PointerMark)
            {
                end ??= offset + 2;
                offset = ReadUInt16BigEndian(response[offset..]) - (PointerMark << 8);
                continue;
            }

            name += Encoding.ASCII.GetString(response.Slice(offset + 1, length)) + ".";
            offset += length + 1;
        }

        throw new InvalidDataException("The DNS name has no end.");
    }
}
