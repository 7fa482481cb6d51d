using System.Net.Sockets;
using System.Text;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Hostile;

/// <summary>Invalid Raft messages with a forged sender. Any client that knows the cluster, member and process IDs
/// can post them.</summary>
/// <param name="Term">The cluster's current term.</param>
public sealed record ForgedPeerMessages(ulong Cluster, ulong Term, ulong Leader, string Process)
{
    private const int Propose = 2;
    private const int Append = 3;
    private const int AppendResponse = 4;
    private const int Heartbeat = 8;
    private const ulong FarAhead = 1_000_000;

    /// <summary>Posts all the messages to one member and ignores its responses.</summary>
    public async Task TellAsync(NodeProcess node, ulong to, ulong from)
    {
        byte[][] messages =
        [
            Message(AppendResponse, to, from, Term, index: FarAhead),
            Message(Heartbeat, to, Leader, Term, commit: FarAhead),
            Message(Append, to, Leader, Term, index: FarAhead, commit: FarAhead),
            Message(Propose, to, from, term: 0, entry: Entry(type: 0, "no request"u8)),
            Message(Propose, to, from, term: 0, entry: Entry(type: 1, "no change"u8)),
            Message(Propose, to, from, term: 0, entry: Entry(type: 1, [8, 1, 16, 0, 24, 9, 34, 1, 33])), // adds "!"
            Message(Propose, to, from, term: 0, entry: Entry(type: 2, [])),
        ];
        foreach (byte[] message in messages)
        {
            byte[] framed = [.. new byte[7], (byte)message.Length, .. message];
            await PostAsync(node, "/raft", message, null, Cluster, from);
            await PostAsync(node, "/raft", message[..^1], message.Length, Cluster, from);
            await PostAsync(node, "/raft", message, null, Cluster + 1, from);
            await PostAsync(node, "/raft/snapshot", framed, 999, Cluster, from);
        }

        await PostAsync(node, "/raft", Message(Heartbeat, to + 1, from, Term), null, Cluster, from);
        await PostAsync(node, "/raft", "garbage"u8.ToArray(), long.MaxValue, Cluster, from);
        await PostAsync(node, "/raft/snapshot", [0x7f, .. new byte[7]], null, Cluster, from);

        // A heartbeat from an unelected leader with a higher term forces a new election.
        await PostAsync(node, "/raft", Message(Heartbeat, to, from, Term + 1, commit: FarAhead), null, Cluster, from);
    }

    /// <param name="length">A false Content-Length; null for the real one.</param>
    private async Task PostAsync(
        NodeProcess node, string path, byte[] body, long? length, ulong cluster, ulong from)
    {
        string[] address = node.Settings.PeerAddress.Split(':');
        using var client = new TcpClient();
        await client.ConnectAsync(address[0], int.Parse(address[1], System.Globalization.CultureInfo.InvariantCulture));
        NetworkStream connection = client.GetStream();
        string head = $"POST {path} HTTP/1.1\r\nHost: x\r\nX-Server-From: {from:x}\r\nX-Server-Version: 3.7.1\r\n"
            + $"X-Min-Cluster-Version: 3.0.0\r\nX-Etcd-Cluster-Id: {cluster:x}\r\nConnection: close\r\n"
            + $"X-Process-Id: {Process}\r\nContent-Length: {length ?? body.Length}\r\n\r\n";
        try
        {
            await connection.WriteAsync(Encoding.ASCII.GetBytes(head));
            await connection.WriteAsync(body);
            if (length > body.Length)
                client.Client.Shutdown(SocketShutdown.Send); // the rest is never sent
            while (await connection.ReadAsync(new byte[4096]) > 0)
            {
                // Discard the response.
            }
        }
        catch (IOException)
        {
            // The node closed the connection.
        }
    }

    private static byte[] Message(
        int type, ulong to, ulong from, ulong term, ulong index = 0, ulong commit = 0, byte[]? entry = null) =>
        Fields((1, (ulong)type), (2, to), (3, from), (4, term), (6, index), (7, entry), (8, commit));

    private static byte[] Entry(int type, ReadOnlySpan<byte> data) => Fields((1, (ulong)type), (4, data.ToArray()));

    private static byte[] Fields(params (int Number, object? Value)[] fields)
    {
        using var bytes = new MemoryStream();
        using (var output = new CodedOutputStream(bytes, leaveOpen: true))
        {
            foreach ((int number, object? value) in fields)
            {
                if (value is ulong scalar)
                {
                    output.WriteTag(number, WireFormat.WireType.Varint);
                    output.WriteUInt64(scalar);
                }
                else if (value is byte[] inner)
                {
                    output.WriteTag(number, WireFormat.WireType.LengthDelimited);
                    output.WriteBytes(ByteString.CopyFrom(inner));
                }
            }
        }

        return bytes.ToArray();
    }
}
