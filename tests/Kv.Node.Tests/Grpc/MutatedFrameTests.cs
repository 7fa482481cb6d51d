using System.Net.Sockets;
using Grpc.Core;
using Kv.Client;
using Kv.Grpc;
using Kv.Node.Tests.Grpc.Proto;
using Kv.Testing;

namespace Kv.Node.Tests.Grpc;

/// <summary>Fuzzes connections with mutated gRPC messages, which should fail only their call, and then mutated HTTP/2
/// frames, which may close the connection. Any response is acceptable, but the server must keep serving other clients
/// and must not leak memory. The test measures process memory, so it must run alone.</summary>
[Collection(nameof(AllocationTests))]
public sealed class MutatedFrameTests
{
    private const int Connections = 25;
    private const int CallsPerConnection = 40;
    private const long KeptMaxBytes = 64 * 1024 * 1024;
    private const int WindowBytes = 1024 * 1024 * 1024; // a mutated call may request a huge response

    private static readonly TimeSpan WaitTimeout = Eventually.Deadline;

    private static readonly string[] Paths =
        [NotesServer.RawPath, "/kv.test.Notes/Echo", "/kv.test.Notes/Sum", "/kv.test.Notes/Talk", "/nothing/there"];

    [Theory]
    [Seeds(10)]
    public async Task A_server_survives_frames_that_were_altered(int seed)
    {
        var random = new Random(seed);
        await using NotesServer server = await NotesServer.StartAsync();
        long before = GC.GetTotalMemory(forceFullCollection: true);

        for (int connection = 0; connection < Connections; connection++)
            Send(server.Port, Calls(random), AlteredFrames(random), random);
        for (int connection = 0; connection < Connections; connection++)
            Send(server.Port, [], [Altered(RawHttp2.Opening(), random)], random);

        using ClientChannel channel = server.Channel();
        Assert.Equal(seed, (await new Notes.NotesClient(channel).EchoAsync(new Note { Number = seed })).Number);
        Assert.Empty(server.Faults);
        await server.Server.StopAsync(WaitTimeout).WaitAsync(WaitTimeout);
        Assert.InRange(GC.GetTotalMemory(forceFullCollection: true) - before, long.MinValue, KeptMaxBytes);

        // Check that the fuzzing was effective: many calls must have succeeded, and many must have failed.
        CallCounts[] counts = [.. server.Server.Methods.Select(method => method.Counts)];
        long[] ended = [.. Enum.GetValues<StatusCode>().Select(code => counts.Sum(each => each.Handled(code)))];
        string found = string.Join(',', ended);
        Assert.True(ended[(int)StatusCode.OK] > 100, found);
        Assert.True(ended[(int)StatusCode.Internal] > 100, found);
        Assert.True(ended[(int)StatusCode.ResourceExhausted] > 10, found);
        Assert.Equal(counts.Sum(each => each.Started), ended.Sum());
    }

    private static void Send(int port, List<byte[]> calls, List<byte[]> last, Random random)
    {
        using Socket socket = RawHttp2.Connect(port);
        int readsMax = random.Next(100); // some clients disconnect early
        try
        {
            if (calls.Count > 0)
            {
                socket.Send(RawHttp2.Opening(WindowBytes));
                foreach (byte[] frame in calls)
                    socket.Send(frame);
                new StreamEndReader(socket).Await(CallsPerConnection);
            }

            foreach (byte[] frame in last)
                socket.Send(frame);
            socket.Shutdown(SocketShutdown.Send);
            byte[] buffer = new byte[16 * 1024];
            for (int reads = 0; reads < readsMax && socket.Receive(buffer) > 0; reads++)
            {
                // The server closes its side only after it has processed all input.
            }
        }
        catch (SocketException fault) when (
            fault.SocketErrorCode is SocketError.ConnectionReset
                or SocketError.Shutdown
                or SocketError.ConnectionAborted)
        {
            // The server closed the connection.
        }
    }

    /// <summary>Generates calls that are valid HTTP/2. One in three is also valid gRPC.</summary>
    private static List<byte[]> Calls(Random random)
    {
        var frames = new List<byte[]>();
        for (int call = 0; call < CallsPerConnection; call++)
        {
            int stream = (2 * call) + 1;
            string path = Paths[random.Next(Paths.Length)];
            string timeout = random.Next(10) == 0 ? "S" : "5H";
            string encoding = random.Next(10) == 0 ? "gzip" : "identity";
            byte[] message = Wire.Frame([0x18, (byte)stream, 0x0a, 1, (byte)random.Next('A', 'z')]);
            byte[] body = random.Next(3) == 0 ? message : Altered(message, random);
            int cut = random.Next(body.Length + 1);
            frames.Add(RawHttp2.Call(stream, path, ("grpc-timeout", timeout), ("grpc-encoding", encoding)));
            frames.Add(RawHttp2.Frame(RawHttp2.Data, 0, stream, body.AsSpan(0, cut)));
            frames.Add(RawHttp2.Frame(RawHttp2.Data, RawHttp2.EndStream, stream, body.AsSpan(cut)));
        }

        return frames;
    }

    private static List<byte[]> AlteredFrames(Random random)
    {
        var frames = new List<byte[]>();
        for (int call = 0; call < 3; call++)
        {
            int stream = (2 * (CallsPerConnection + call)) + 1;
            frames.Add(Altered(RawHttp2.Call(stream, Paths[random.Next(Paths.Length)]), random));
            frames.Add(Altered(RawHttp2.Message(stream, [0x18, 1]), random));
            byte type = (byte)random.Next(12);
            frames.Add(Altered(RawHttp2.Frame(type, (byte)random.Next(256), stream, new byte[8]), random));
        }

        return frames;
    }

    private static byte[] Altered(byte[] bytes, Random random)
    {
        int at = random.Next(Math.Max(1, bytes.Length));
        byte any = (byte)random.Next(256);
        switch (random.Next(6))
        {
            case 0:
                bytes[at] ^= (byte)(1 << random.Next(8));
                return bytes;
            case 1:
                bytes[at] = any;
                return bytes;
            case 2:
                return bytes[..at];
            case 3:
                return [.. bytes[..at], any, .. bytes[at..]];
            case 4: // the HTTP/2 frame type, or a middle byte of the gRPC length
                bytes[Math.Min(3, bytes.Length - 1)] = any;
                return bytes;
            default: // the HTTP/2 frame length, or the gRPC flag and top length byte
                bytes[random.Next(Math.Min(2, bytes.Length))] = any;
                return bytes;
        }
    }
}
