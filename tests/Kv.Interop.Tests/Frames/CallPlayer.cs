using System.IO.Compression;
using Etcdserverpb;
using Google.Protobuf;
using Google.Protobuf.Reflection;
using Grpc.Health.V1;
using Kv.Interop.Tests.Processes;
using Kv.Testing;
using V3electionpb;

namespace Kv.Interop.Tests.Frames;

/// <summary>Plays the commands of <c>calls.txt</c>, which explains them, against one member.</summary>
internal sealed class CallPlayer(NodeProcess node) : IDisposable
{
    private static readonly string[] HeaderNames = ["grpc-encoding", "grpc-timeout", "hasleader", "token"];

    private static readonly MethodDescriptor[] Methods =
    [
        .. KV.Descriptor.File.Services.Concat([V3lockpb.Lock.Descriptor, Election.Descriptor, Health.Descriptor])
            .SelectMany(service => service.Methods),
    ];

    private readonly RecordingConnection _connection = new(node);
    private MethodDescriptor? _method;
    private int _stream;

    public List<string> Play(Command command)
    {
        switch (command.Verb)
        {
            case "call":
                Call(command);
                break;
            case "send":
                Send(command);
                break;
            case "put":
                _connection.Put(command.Words[0], (int)command.Number("bytes", 1));
                break;
            case "reset":
                _connection.Send(RawHttp2.Frame(RawHttp2.Reset, 0, _stream, [0, 0, 0, 8]));
                break;
            case "read":
                return Read(command);
            default:
                throw new InvalidDataException($"No command '{command.Verb}'.");
        }

        return [];
    }

    public void Dispose() => _connection.Dispose();

    private static byte[] Compress(byte[] message)
    {
        using var compressed = new MemoryStream();
        using (var gzip = new GZipStream(compressed, CompressionLevel.Fastest))
            gzip.Write(message);
        return compressed.ToArray();
    }

    private void Call(Command command)
    {
        string name = command.Words[0];
        _method = Array.Find(Methods, each => $"{each.Service.Name}/{each.Name}" == name);
        _stream = _connection.Open(
            _method is null ? $"/{name}" : $"/{_method.Service.FullName}/{_method.Name}",
            [.. HeaderNames.Where(command.Has).Select(header => (header, command.Text(header)))]);
        if (command.Words.Count > 1)
            Send(command);
    }

    // All messages of a command, and the end of the request, go into one frame.
    private void Send(Command command)
    {
        List<byte> payload = [.. Convert.FromHexString(command.Text("raw", ""))];
        foreach (string json in command.Words.Where(word => word.StartsWith('{')))
        {
            byte[] message = _method!.InputType.Parser.ParseJson(json.Replace('\'', '"')).ToByteArray();
            bool compresses = command.Has("gzip");
            payload.AddRange(compresses ? RawHttp2.GrpcFrame(Compress(message), flag: 1) : RawHttp2.GrpcFrame(message));
        }

        byte flags = command.Has("close") ? RawHttp2.EndStream : (byte)0;
        _connection.Send(RawHttp2.Frame(RawHttp2.Data, flags, _stream, [.. payload]));
    }

    private List<string> Read(Command command)
    {
        StreamRecord record = _connection[_stream];
        int messages = (int)command.Number("messages", 0);
        bool awaitsEnd = command.Has("end") || (command.Has("end-of-kv-node") && node.Program.IsOurs);
        _connection.ReadUntil(() => record.HasEnded || (!awaitsEnd && record.MessageCount >= messages));
        _connection.Settle();
        List<string> lines = record.TakeLines();
        return command.Has("distinct") ? [.. lines.Distinct()] : lines;
    }
}
