using System.Buffers;
using Etcdserverpb;
using Kv.Store.Watching;
using Kv.Testing;

namespace Kv.Node.Tests.Watching;

/// <summary>Reads one watch stream on demand and parses the responses with the generated protobuf code.</summary>
internal sealed class WatchClient
{
    private readonly ArrayBufferWriter<byte> _buffer = new();

    public WatchClient(WatchHub hub) => Stream = hub.OpenStream(() => WakeCount++);

    public WatchStream Stream { get; }

    /// <summary>The number of times the hub signalled that responses are ready.</summary>
    public int WakeCount { get; private set; }

    public List<WatchResponse> Received { get; } = [];

    /// <summary>Reads one response; null if there is none.</summary>
    public WatchResponse? Read()
    {
        if (!Stream.TryRead(out WatchOutput? output))
            return null;

        _buffer.ResetWrittenCount();
        output.WriteTo(_buffer);
        while (output.HasMore)
            output.WriteMore(_buffer);
        Assert.Equal(output.EncodedBytes, _buffer.WrittenCount);
        WatchResponse response = WatchResponse.Parser.ParseFrom(_buffer.WrittenSpan);
        Assert.Equal(output.EventCount, response.Events.Count);
        Assert.Equal(response.CalculateSize(), output.EncodedBytes);
        Received.Add(response);
        return response;
    }

    /// <summary>Reads all pending responses.</summary>
    public List<WatchResponse> ReadAll()
    {
        var read = new List<WatchResponse>();
        while (Read() is { } response)
            read.Add(response);
        return read;
    }
}
