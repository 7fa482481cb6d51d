using Grpc.Core;
using Kv.Grpc.Client;

namespace Grpc.Net.Client;

/// <summary>A channel to one server or to several equivalent servers. Calls are distributed round-robin and skip
/// unreachable servers. Connections are opened on demand and shared by all clients of the channel.</summary>
public sealed class GrpcChannel : ChannelBase, IDisposable
{
    private readonly HttpMessageInvoker _http;
    private readonly CancellationTokenSource _closed = new();

    private GrpcChannel(IReadOnlyList<Uri> addresses, GrpcChannelOptions options)
        : base(string.Join(',', addresses.Select(address => address.Authority)))
    {
        Options = options;
        Security = ChannelSecurity.Of(options.Credentials);
        _http = new HttpMessageInvoker(
            options.HttpHandler ?? Security.CreateHandler(),
            disposeHandler: options.HttpHandler is null || options.DisposeHttpClient);
        EndPoints = new EndPointPool(addresses, _http);
    }

    /// <summary>Fires when the channel is disposed, which cancels the calls in flight.</summary>
    internal CancellationToken Closed => _closed.Token;

    internal GrpcChannelOptions Options { get; }

    internal ChannelSecurity Security { get; }

    internal EndPointPool EndPoints { get; }

    public static GrpcChannel ForAddress(string address) => ForAddress(address, new GrpcChannelOptions());

    public static GrpcChannel ForAddress(string address, GrpcChannelOptions channelOptions) =>
        ForAddresses([address], channelOptions);

    public static GrpcChannel ForAddress(Uri address) => ForAddress(address, new GrpcChannelOptions());

    public static GrpcChannel ForAddress(Uri address, GrpcChannelOptions channelOptions)
    {
        ArgumentNullException.ThrowIfNull(address);
        ArgumentNullException.ThrowIfNull(channelOptions);
        return new GrpcChannel([address], channelOptions);
    }

    /// <summary>Creates a channel to several servers. gRPC for .NET has no such method; it requires a resolver.
    /// </summary>
    public static GrpcChannel ForAddresses(IEnumerable<string> addresses, GrpcChannelOptions? channelOptions = null)
    {
        Uri[] given = [.. addresses.Select(address => new Uri(address))];
        if (given.Length == 0)
            throw new ArgumentException("At least one address is required.", nameof(addresses));
        return new GrpcChannel(given, channelOptions ?? new GrpcChannelOptions());
    }

    public override CallInvoker CreateCallInvoker() => new HttpCallInvoker(this);

    public void Dispose()
    {
        if (_closed.IsCancellationRequested)
            return;
        _closed.Cancel(); // never disposed: calls still read its token
        _http.Dispose();
    }

    protected override Task ShutdownAsyncCore()
    {
        Dispose();
        return Task.CompletedTask;
    }
}
