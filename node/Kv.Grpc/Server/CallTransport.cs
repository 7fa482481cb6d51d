using Grpc.Core;
using Kv.Memory;
using Microsoft.AspNetCore.Http.Features;

namespace Kv.Grpc;

/// <summary>Caches the HTTP features that a call uses. Servers reuse stream objects with their features, so the lookup
/// happens once per stream object instead of once per call.</summary>
internal sealed class CallTransport
{
    private static readonly MemoryAccount Unlimited = new(new MemoryBudget());

    private AuthContext? _localPeer;

    public IFeatureCollection? Features { get; private set; }

    /// <summary>The identity in the client's certificate. The connection keeps it, because decoding the certificate
    /// would be a large part of a short call.</summary>
    public AuthContext Peer => Slot is { } slot
        ? slot.Peer ??= CallPeer.Authenticated(Features!)
        : _localPeer ??= CallPeer.Authenticated(Features!);

    /// <summary>The counters of the call's connection; null for an in-process call.</summary>
    public ConnectionLoad? Load { get; private set; }

    /// <summary>The connection's share of its port; null for an in-process call.</summary>
    public ConnectionSlot? Slot { get; private set; }

    /// <summary>The connection that is charged for the call's memory. An in-process call has that of its origin.
    /// </summary>
    public ConnectionSlot? Payer => Slot ?? Features!.Get<CallOrigin>()?.Slot;

    public ClientIdentity Client => Payer is { } slot
        ? slot.Client ??= ClientIdentity.Of(slot.Remote, CallPeer.CommonNameOf(Features!))
        : ClientIdentity.Of(remote: null, certificate: null);

    public MemoryAccount Memory => Payer?.Memory ?? Unlimited;

    public IHttpRequestFeature Request { get; private set; } = null!;

    public IRequestBodyPipeFeature RequestBody { get; private set; } = null!;

    public IHttpResponseFeature Response { get; private set; } = null!;

    public IHttpResponseBodyFeature ResponseBody { get; private set; } = null!;

    public IHttpResponseTrailersFeature? Trailers { get; private set; }

    public IHttpRequestLifetimeFeature Lifetime { get; private set; } = null!;

    public void Bind(IFeatureCollection features)
    {
        if (ReferenceEquals(features, Features))
            return;

        Features = features;
        _localPeer = null;
        Load = features.Get<ConnectionLoad>();
        Slot = features.Get<ConnectionSlot>();
        Request = features.GetRequiredFeature<IHttpRequestFeature>();
        RequestBody = features.GetRequiredFeature<IRequestBodyPipeFeature>();
        Response = features.GetRequiredFeature<IHttpResponseFeature>();
        ResponseBody = features.GetRequiredFeature<IHttpResponseBodyFeature>();
        Trailers = features.Get<IHttpResponseTrailersFeature>();
        Lifetime = features.GetRequiredFeature<IHttpRequestLifetimeFeature>();
    }

    /// <summary>Aborts the stream. The client receives RST_STREAM.</summary>
    public void Reset()
    {
        const int InternalError = 2;
        if (Features!.Get<IHttpResetFeature>() is { } reset)
            reset.Reset(InternalError);
        else
            Lifetime.Abort();
    }
}
