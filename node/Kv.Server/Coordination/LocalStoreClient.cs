using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Grpc.Local;
using Kv.Server.Tokens;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Server.Coordination;

/// <summary>Calls this node's API on behalf of a client, using the client's token and certificate, so the usual checks
/// apply.</summary>
internal sealed class LocalStoreClient
{
    private readonly KV.KVClient _kv;
    private readonly Lease.LeaseClient _leases;
    private readonly Watch.WatchClient _watches;
    private readonly Metadata _caller = [];

    public LocalStoreClient(LocalCallInvoker server, ServerCallContext caller)
    {
        LocalCallInvoker calls = server.For(caller);
        _kv = new KV.KVClient(calls);
        _leases = new Lease.LeaseClient(calls);
        _watches = new Watch.WatchClient(calls);
        if (Authorizer.TokenOf(caller) is { } token)
            _caller.Add(Authorizer.TokenHeader, token);
        if (caller.RequestHeaders.Get(Authorizer.GatewayHeader) is { } gateway)
            _caller.Add(gateway);
    }

    public async Task<RangeResponse> RangeAsync(RangeRequest request, CancellationToken cancellationToken) =>
        await _kv.RangeAsync(request, _caller, cancellationToken: cancellationToken);

    /// <summary>Cannot be cancelled: once the transaction may have been proposed, the caller needs to know its result.
    /// </summary>
    public async Task<TxnResponse> TxnAsync(TxnRequest request) => await _kv.TxnAsync(request, _caller);

    public async Task<DeleteRangeResponse> DeleteAsync(ByteString key) =>
        await _kv.DeleteRangeAsync(new DeleteRangeRequest { Key = key }, _caller);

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
}
