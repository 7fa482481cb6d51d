using System.Net;
using System.Net.Sockets;
using System.Text;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Serving;

/// <summary>A DNS server for SRV records whose targets are loopback addresses. The target 127.1.2.3 gets the name
/// <c>h-127-1-2-3.test</c>.</summary>
internal sealed class NameServer : IDisposable
{
    private const int HeaderBytes = 12;
    private const byte AddressType = 1;
    private const byte SrvType = 33;

    private readonly (string Name, string Address, byte Priority)[] _records;
    private readonly UdpClient _socket;

    public NameServer(params (string Name, string Address, byte Priority)[] records)
    {
        _records = records;
        _socket = new UdpClient(new IPEndPoint(Address, 53));
        _ = ServeAsync(); // ends when the socket is disposed
    }

    public IPAddress Address { get; } = IPEndPoint.Parse(Loopback.NextAddress()).Address;

    public void Dispose() => _socket.Dispose();

    private async Task ServeAsync()
    {
        while (true)
        {
            UdpReceiveResult query = await _socket.ReceiveAsync();
            await _socket.SendAsync(Answer(query.Buffer), query.RemoteEndPoint);
        }
    }

    private byte[] Answer(byte[] query)
    {
        var labels = new List<string>();
        int end = HeaderBytes;
        for (; query[end] != 0; end += query[end] + 1)
            labels.Add(Encoding.ASCII.GetString(query, end + 1, query[end]));
        byte type = query[end + 2];
        byte[][] answers = (type, labels[0].Split('-')) switch
        {
            (SrvType, _) => [.. _records.Where(record => record.Name == string.Join('.', labels)).Select(ToSrv)],
            (AddressType, ["h", .. var parts]) => [IPAddress.Parse(string.Join('.', parts)).GetAddressBytes()],
            _ => [],
        };
        return
        [
            query[0], query[1], 0x85, 0x80, 0, 1, 0, (byte)answers.Length, 0, 0, 0, 0, .. query[HeaderBytes..(end + 5)],
            .. answers.SelectMany(data =>
                (byte[])[0xC0, HeaderBytes, 0, type, 0, 1, 0, 0, 0, 0, 0, (byte)data.Length, .. data]),
        ];
    }

    private static byte[] ToSrv((string Name, string Address, byte Priority) record)
    {
        var target = IPEndPoint.Parse(record.Address);
        byte[] host = Encoding.ASCII.GetBytes($"h-{target.Address}".Replace('.', '-'));
        return
        [
            0, record.Priority, 0, 10, (byte)(target.Port >> 8), (byte)(target.Port & 0xFF),
            (byte)host.Length, .. host, 4, .. "test"u8, 0,
        ];
    }
}
