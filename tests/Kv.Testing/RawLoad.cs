using System.Buffers.Binary;
using System.Net.Sockets;

namespace Kv.Testing;

/// <summary>Repeats one gRPC call on one connection, using prebuilt bytes. It allocates nothing while running, so all
/// measured allocations are the server's.</summary>
public sealed class RawLoad
{
    /// <summary>The number of concurrent calls.</summary>
    public const int BatchCalls = 50;

    private const int FramesPerCall = 2;

    private readonly Socket _socket;
    private readonly byte[] _batch;
    private readonly List<int> _streamOffsets = [];
    private readonly StreamEndReader _ends;
    private int _nextStream = 1;

    /// <param name="socket">A new connection.</param>
    /// <param name="path">The method's path.</param>
    /// <param name="message">The request message, without gRPC framing.</param>
    /// <param name="answerBytesMax">The maximum response size, used to size the flow-control window.</param>
    public RawLoad(Socket socket, string path, byte[] message, int answerBytesMax)
    {
        _socket = socket;
        _ends = new StreamEndReader(socket);
        var batch = new List<byte>();
        for (int call = 0; call < BatchCalls; call++)
        {
            Add(batch, RawHttp2.Call(0, path));
            Add(batch, RawHttp2.Message(0, message));
        }

        // Each batch replenishes the connection's flow-control window for its responses.
        byte[] window = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(window, BatchCalls * answerBytesMax);
        batch.AddRange(RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 0, window));
        _batch = [.. batch];
        _socket.Send(RawHttp2.Opening());
    }

    /// <summary>Sends the given number of batches, waiting for each to complete.</summary>
    public void Run(int batches)
    {
        for (int batch = 0; batch < batches; batch++)
            SendBatch();
    }

    private void Add(List<byte> batch, byte[] frame)
    {
        const int StreamOffset = 5;
        _streamOffsets.Add(batch.Count + StreamOffset);
        batch.AddRange(frame);
    }

    private void SendBatch()
    {
        for (int index = 0; index < _streamOffsets.Count; index++)
        {
            int stream = _nextStream + (index / FramesPerCall * 2); // client stream IDs are odd
            BinaryPrimitives.WriteInt32BigEndian(_batch.AsSpan(_streamOffsets[index]), stream);
        }

        _nextStream += 2 * BatchCalls;
        _socket.Send(_batch);
        _ends.Await(BatchCalls);
    }
}
