using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc.Local;
using Kv.Server.Tokens;
using Kv.Store;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Server.Coordination;

/// <summary>Calls this node's API on behalf of a client, using the client's token and certificate, so the usual checks
/// apply. The calls share one <see cref="CallLogin"/>, because a wait can outlast a token.</summary>
internal sealed class LocalStoreClient
{
    private const int AttemptsMax = 20;

    private static readonly Status Overtaken = GrpcErrors.ToStatus(KvError.AuthOldRevision);

    private readonly CallLogin? _login;
    private readonly KV.KVClient _kv;
    private readonly Lease.LeaseClient _leases;
    private readonly Watch.WatchClient _watches;
    private readonly Metadata _caller = [];

    public LocalStoreClient(LocalCallInvoker server, Authorizer authorizer, ServerCallContext caller)
    {
        // With a bad token, the first call fails as usual.
        _login = authorizer.HasCurrentCredentials(caller, out _) ? authorizer.LoginOf(caller) : null;
        LocalCallInvoker calls = server.For(caller).WithLogin(_login);
        _kv = new KV.KVClient(calls);
        _leases = new Lease.LeaseClient(calls);
        _watches = new Watch.WatchClient(calls);
        if (Authorizer.TokenOf(caller) is { } token)
            _caller.Add(Authorizer.TokenHeader, token);
        if (caller.RequestHeaders.Get(Authorizer.GatewayHeader) is { } gateway)
            _caller.Add(gateway);
    }

    /// <summary>Whether a request for keys has succeeded.</summary>
    public bool HasSucceeded { get; private set; }

    public Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        CallAsync(() => _kv.RangeAsync(request, _caller, cancellationToken: cancellationToken));

    /// <summary>Cannot be cancelled: once the transaction may have been proposed, the caller needs to know its result.
    /// </summary>
    public Task<TxnResponse> TxnAsync(TxnRequest request) => CallAsync(() => _kv.TxnAsync(request, _caller));

    public Task<DeleteRangeResponse> DeleteAsync(ByteString key) =>
        CallAsync(() => _kv.DeleteRangeAsync(new DeleteRangeRequest { Key = key }, _caller));

    /// <summary>Returns the given lease. If it is 0, grants a new lease with the default session TTL of etcd's client.
    /// </summary>
    public async Task<long> LeaseOrNewAsync(long lease)
    {
        const long SessionSeconds = 60;
        if (lease != 0)
            return lease;
        LeaseGrantResponse granted =
            await _leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = SessionSeconds }, _caller);
        return granted.ID;
    }

    public AsyncDuplexStreamingCall<WatchRequest, WatchResponse> Watch(CancellationToken cancellationToken) =>
        _watches.Watch(_caller, cancellationToken: cancellationToken);

    private async Task<T> CallAsync<T>(Func<AsyncUnaryCall<T>> call)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                T response = await call();
                HasSucceeded = true;
                return response;
            }
            catch (RpcException refused) when (
                _login is not null && attempt < AttemptsMax && refused.Status.Equals(Overtaken))
            {
                // A change of users overtook the request, which had no effect. The waiter must not lose its place.
            }
        }
    }
}
