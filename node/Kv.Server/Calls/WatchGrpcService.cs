using Etcdserverpb;
using Grpc.Core;
using Kv.Grpc;
using Kv.Server.Audit;
using Kv.Server.Observers;
using Kv.Server.Tokens;
using Kv.Store.Watching;

namespace Kv.Server.Calls;

/// <summary>The Watch service. Grpc.AspNetCore reads the requests. The hub's responses are already encoded, and the
/// <see cref="WatchSession"/> writes them directly to the call, which saves a tenth of the CPU of a fan-out.</summary>
internal sealed class WatchGrpcService(WatchHub hub, Authorizer authorizer, WatchObserver observer) : Watch.WatchBase
{
    public AuditLog? Audit { get; init; }

    /// <summary>Measures how long a watcher may be without its right, and a stream without watchers.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>False if a connection may have so few streams that half-closed ones could use them up.</summary>
    public bool HasSpareStreams { get; init; } = true;

    public ServerServiceDefinition Bind() => Etcdserverpb.Watch.BindService(this);

    public override Task Watch(
        IAsyncStreamReader<WatchRequest> requestStream,
        IServerStreamWriter<WatchResponse> responseStream,
        ServerCallContext context)
    {
        var call = (GrpcCall)context;
        var rights = new WatchRights(authorizer, call, Time) { Audit = Audit };
        return new WatchSession(hub, rights, observer, call, Time) { MayWaitForReset = HasSpareStreams }
            .RunAsync(requestStream);
    }
}
