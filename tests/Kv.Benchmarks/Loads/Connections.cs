using Grpc.Core;
using Grpc.Net.Client;
using Kv.Client;

namespace Kv.Benchmarks.Loads;

/// <summary>Connections to the server under test. Messages stay raw bytes to minimize client overhead.</summary>
public sealed class Connections : IDisposable
{
    private static readonly Marshaller<byte[]> Bytes = Marshallers.Create(static bytes => bytes, static bytes => bytes);

    private readonly ClientChannel[] _channels;
    private readonly CallInvoker[] _invokers;

    public Connections(LoadOptions options)
    {
        _channels = [.. Enumerable.Range(0, options.Connections).Select(index => Open(options, index))];
        _invokers = [.. _channels.Select(channel => channel.CreateCallInvoker())];
    }

    /// <summary>A method of etcdserverpb, such as "KV", "Put".</summary>
    public static Method<byte[], byte[]> Method(string service, string name, MethodType type = MethodType.Unary) =>
        new(type, "etcdserverpb." + service, name, Bytes, Bytes);

    /// <summary>The connection for the client with the given index.</summary>
    public CallInvoker Of(int client) => _invokers[client % _invokers.Length];

    public void Dispose()
    {
        foreach (ClientChannel channel in _channels)
            channel.Dispose();
    }

    private static ClientChannel Open(LoadOptions options, int index)
    {
        string endpoint = options.Endpoints[index % options.Endpoints.Count];
        GrpcChannelOptions channel = options.Identity is { } own ? ChannelTls.CreateOptions(null, own) : new();
        channel.MaxReceiveMessageSize = null;
        return new ClientChannel(endpoint, channel);
    }
}
