using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using Google.Protobuf;
using Kv.Grpc;
using Kv.Memory;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Tests how the messages of a response are divided among DATA frames.</summary>
public sealed class MessageFramingTests
{
    private const string Path = "/kv.test.Raw/Sizes";
    private const int PrefixBytes = 5;
    private const int FrameBytesMax = 16 * 1024;
    private const int WideWindowBytes = 1 << 30;

    /// <summary>The window opens only when the handler has ended, so all messages wait in the stream's buffer. They
    /// have more bytes than one frame can hold.</summary>
    [Theory]
    [InlineData("identity", 5000)]
    [InlineData("gzip", 1000)]
    public async Task Messages_that_wait_together_get_a_frame_each(string encoding, int count)
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using Socket socket = RawHttp2.Connect(server.Port);
        socket.Send(
        [
            .. RawHttp2.Preface, .. SetWindow(0),
            .. RawHttp2.Call(1, "/kv.test.Notes/Count", ("grpc-encoding", encoding)),
            .. RawHttp2.Message(1, new Note { Number = count }.ToByteArray()),
        ]);
        await Eventually.HoldsAsync(() => server.Method("Count").Counts.Handled(default) == 1, "the handler has ended");

        socket.Send(SetWindow(WideWindowBytes));

        List<byte[]> frames = ReadData(socket);
        Assert.Equal(count, frames.Count);
        Assert.All(frames, frame => Assert.Equal(frame.Length, TotalBytes(frame)));
    }

    [Theory]
    [InlineData(1000)]
    [InlineData(1020)]
    [InlineData(5000)]
    [InlineData(16_000)]
    public async Task A_first_message_that_fits_into_a_frame_is_not_divided(int bytes)
    {
        await using NotesServer server = await NotesServer.StartAsync();
        using Socket socket = RawHttp2.Connect(server.Port);
        byte[] request = new Note { Text = "large", Number = bytes }.ToByteArray();

        socket.Send(
            [.. RawHttp2.Opening(), .. RawHttp2.Call(1, "/kv.test.Notes/Echo"), .. RawHttp2.Message(1, request)]);

        byte[] frame = Assert.Single(ReadData(socket));
        Assert.Equal(frame.Length, TotalBytes(frame));
    }

    /// <summary>Large messages are pulled from their source, and a narrow window ends frames anywhere, even within a
    /// prefix.</summary>
    [Theory]
    [Seeds(30)]
    public async Task No_frame_has_bytes_of_two_messages_whatever_their_sizes_and_the_window(int seed)
    {
        var random = new Random(seed);
        int[] limits = [1, 10, 1500, 2 * FrameBytesMax, 200_000];
        int[] sizes = [.. Enumerable.Range(0, 30).Select(_ => random.Next(limits[random.Next(limits.Length)]))];
        await using GrpcServer server = await StartAsync(sizes);
        using Socket socket = RawHttp2.Connect(server.EndPoints[0]);
        socket.Send([.. RawHttp2.Opening(WideWindowBytes), .. SetWindow(0), .. RawHttp2.Call(1, Path)]);

        byte[] expected = [.. sizes.SelectMany(size => RawHttp2.GrpcFrame(Filler.Bytes(size)))];
        List<byte> received = [];
        Queue<int> left = new(sizes.Select(size => PrefixBytes + size));
        int messageEnd = 0;
        int granted = 0;
        while (received.Count < expected.Length)
        {
            if (received.Count == granted)
            {
                int more = 1 + random.Next(limits[random.Next(limits.Length)]);
                socket.Send(RawHttp2.Frame(RawHttp2.WindowUpdate, 0, 1, BigEndian(more)));
                granted += more;
            }

            if (received.Count == messageEnd)
                messageEnd += left.Dequeue();
            received.AddRange(RawFrame.Read(socket, until: RawHttp2.Data)[^1].Payload);
            Assert.InRange(received.Count, 0, messageEnd);
        }

        Assert.True(expected.AsSpan().SequenceEqual([.. received]));
    }

    private static async Task<GrpcServer> StartAsync(int[] sizes)
    {
        var server = new GrpcServer(new GrpcServerOptions());
        server.AddDuplex(Path, async call =>
        {
            foreach (int size in sizes)
            {
                call.BeginMessage(size);
                await call.WriteAsync(new Filler(size), size, isPinning: false);
                await call.SendAsync();
            }
        });
        await server.StartAsync([new IPEndPoint(IPAddress.Loopback, 0)]);
        return server;
    }

    // Reads up to the trailers.
    private static List<byte[]> ReadData(Socket socket)
    {
        RawFrame.Read(socket, until: RawHttp2.Headers);
        List<RawFrame> frames = RawFrame.Read(socket, until: RawHttp2.Headers);
        return [.. frames.Where(frame => frame.Type == RawHttp2.Data).Select(frame => frame.Payload)];
    }

    private static int TotalBytes(byte[] frame) => PrefixBytes + BinaryPrimitives.ReadInt32BigEndian(frame.AsSpan(1));

    private static byte[] SetWindow(int bytes) =>
        RawHttp2.Frame(RawHttp2.Settings, 0, 0, [0, RawHttp2.InitialWindowSize, .. BigEndian(bytes)]);

    private static byte[] BigEndian(int number)
    {
        byte[] bytes = new byte[4];
        BinaryPrimitives.WriteInt32BigEndian(bytes, number);
        return bytes;
    }

    private sealed class Filler(int size) : IByteSource
    {
        private ReadOnlyMemory<byte> _left = Bytes(size);

        public static byte[] Bytes(int size) => [.. Enumerable.Range(0, size).Select(index => (byte)(index % 251))];

        public int CopyTo(Span<byte> destination)
        {
            int count = Math.Min(destination.Length, _left.Length);
            _left.Span[..count].CopyTo(destination);
            _left = _left[count..];
            return count;
        }
    }
}
