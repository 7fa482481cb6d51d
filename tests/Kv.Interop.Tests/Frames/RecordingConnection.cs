using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Interop.Tests.Processes;
using Kv.Testing;

namespace Kv.Interop.Tests.Frames;

/// <summary>An HTTP/2 connection that sends exactly the frames of its caller, and records those of the server. A read
/// that gets nothing fails after the socket's timeout.</summary>
internal sealed class RecordingConnection : IDisposable
{
    private const int WindowBytes = 1 << 30;

    private readonly NetworkStream _socket;
    private readonly HeaderDecoder _headers = new();
    private readonly Dictionary<int, StreamRecord> _streams = [];
    private int _pingsAnswered;

    public RecordingConnection(NodeProcess node)
    {
        _socket = new NetworkStream(RawHttp2.Connect(IPEndPoint.Parse(node.Endpoint)), ownsSocket: true);
        Send(RawHttp2.Opening(WindowBytes));
    }

    public StreamRecord this[int stream] => _streams[stream];

    /// <summary>Sends the headers of a call, and returns the ID of its stream.</summary>
    public int Open(string path, params (string Name, string Value)[] headers)
    {
        int stream = (2 * _streams.Count) + 1;
        _streams[stream] = new StreamRecord();
        Send(RawHttp2.Call(stream, path, headers));
        return stream;
    }

    public void Send(byte[] frames) => _socket.Write(frames);

    /// <summary>Puts a key on a stream of its own, and waits for the answer.</summary>
    public void Put(string key, int valueBytes)
    {
        var value = ByteString.CopyFrom(new byte[valueBytes]);
        var request = new PutRequest { Key = ByteString.CopyFromUtf8(key), Value = value };
        int stream = Open("/etcdserverpb.KV/Put");
        foreach (byte[] piece in RawHttp2.GrpcFrame(request.ToByteArray()).Chunk(16 * 1024))
            Send(RawHttp2.Frame(RawHttp2.Data, 0, stream, piece));
        Send(RawHttp2.Frame(RawHttp2.Data, RawHttp2.EndStream, stream, []));
        ReadUntil(() => this[stream].HasEnded);
        Assert.Equal(1, this[stream].MessageCount);
    }

    /// <summary>Gives the server the time to send what it still has. A write takes longer than any such work.</summary>
    public void Settle()
    {
        Put("unrelated", valueBytes: 0);
        int pings = _pingsAnswered;
        Send(RawHttp2.Frame(RawHttp2.Ping, 0, 0, new byte[8]));
        ReadUntil(() => _pingsAnswered > pings);
    }

    public void ReadUntil(Func<bool> isDone)
    {
        while (!isDone())
            ReadFrame();
    }

    public void Dispose()
    {
        _socket.Dispose();
        _headers.Dispose();
    }

    private void ReadFrame()
    {
        byte[] head = new byte[RawHttp2.FrameHeaderBytes];
        _socket.ReadExactly(head);
        byte[] payload = new byte[BinaryPrimitives.ReadInt32BigEndian(head) >>> 8];
        _socket.ReadExactly(payload);
        (byte type, byte flags, int stream) = (head[3], head[4], BinaryPrimitives.ReadInt32BigEndian(head.AsSpan(5)));
        bool endsStream = (flags & RawHttp2.EndStream) != 0;
        bool isAnswer = (flags & RawHttp2.Acknowledges) != 0;
        switch (type)
        {
            case RawHttp2.Headers:
                Assert.Equal(RawHttp2.EndHeaders, flags & ~RawHttp2.EndStream);
                this[stream].OnHeaders(_headers.Decode(payload), endsStream);
                break;
            case RawHttp2.Data:
                Assert.Equal(0, flags & ~RawHttp2.EndStream);
                this[stream].OnData(payload, endsStream);
                break;
            case RawHttp2.Reset:
                this[stream].OnReset(BinaryPrimitives.ReadUInt32BigEndian(payload));
                break;
            case RawHttp2.Ping when isAnswer:
                _pingsAnswered++;
                break;
            case RawHttp2.Ping or RawHttp2.Settings when !isAnswer:
                Send(RawHttp2.Frame(type, RawHttp2.Acknowledges, 0, type == RawHttp2.Ping ? payload : []));
                break;
            default:
                Assert.NotEqual(RawHttp2.GoAway, type);
                break;
        }
    }
}
