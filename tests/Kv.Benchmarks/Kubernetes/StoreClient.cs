using Etcdserverpb;
using Grpc.Net.Client;
using Kv.Benchmarks.Lean;
using Kv.Client;

namespace Kv.Benchmarks.Kubernetes;

/// <summary>Opens the connections of the API servers. Each server has its own member, if there are enough.</summary>
public sealed class StoreClient : IDisposable
{
    private readonly IReadOnlyList<string> _endpoints;
    private readonly Func<GrpcChannelOptions> _options;
    private readonly List<IDisposable> _opened = [];

    /// <param name="options">Creates the options of one connection.</param>
    public StoreClient(IReadOnlyList<string> endpoints, Func<GrpcChannelOptions> options)
    {
        (_endpoints, _options) = (endpoints, options);
        ClientChannel[] channels = [.. endpoints.Select(OpenChannel)];
        Members = [.. channels.Select(channel => new KV.KVClient(channel.CreateCallInvoker()))];
        Leases = new Lease.LeaseClient(channels[0].CreateCallInvoker());
    }

    /// <summary>For the calls that are large or rare.</summary>
    public KV.KVClient Kv => Members[0];

    /// <summary>A client for each endpoint.</summary>
    public IReadOnlyList<KV.KVClient> Members { get; }

    public Lease.LeaseClient Leases { get; }

    /// <summary>Opens one connection for each API server, as Kubernetes does for each type.</summary>
    public LeanConnection[] Connect() => [.. Enumerable.Range(0, Profile.ApiServers).Select(Open)];

    public void Dispose() => _opened.ForEach(each => each.Dispose());

    private LeanConnection Open(int server)
    {
        using HttpMessageHandler? handler = _options().HttpHandler;
        var connection = new LeanConnection(
            new Uri(_endpoints[server % _endpoints.Count]), (handler as SocketsHttpHandler)?.SslOptions ?? new());
        _opened.Add(connection);
        return connection;
    }

    private ClientChannel OpenChannel(string endpoint)
    {
        GrpcChannelOptions own = _options();
        own.MaxReceiveMessageSize = null;
        var channel = new ClientChannel(endpoint, own);
        _opened.Add(channel);
        return channel;
    }
}
