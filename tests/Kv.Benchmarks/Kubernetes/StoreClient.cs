using Etcdserverpb;
using Grpc.Core;
using Grpc.Net.Client;
using Kv.Grpc.Client;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Opens the connections of the API servers. Each server has its own member, if there are enough.</summary>
/// <param name="options">Creates the options of one connection.</param>
public sealed class StoreClient(IReadOnlyList<string> endpoints, Func<GrpcChannelOptions> options) : IDisposable
{
    private readonly List<ClientChannel> _channels = [];

    /// <summary>Opens one connection for each API server, as Kubernetes does for each type.</summary>
    public CallInvoker[] Connect() => [.. Enumerable.Range(0, Profile.ApiServers).Select(Open)];

    public KV.KVClient[] ConnectKv() => [.. Connect().Select(each => new KV.KVClient(each))];

    public void Dispose() => _channels.ForEach(channel => channel.Dispose());

    private CallInvoker Open(int server)
    {
        GrpcChannelOptions own = options();
        own.MaxReceiveMessageSize = null;
        _channels.Add(new ClientChannel(endpoints[server % endpoints.Count], own));
        return _channels[^1].CreateCallInvoker();
    }
}
