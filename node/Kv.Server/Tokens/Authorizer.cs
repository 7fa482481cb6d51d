using Grpc.Core;
using Kv.Client;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Store;
using Kv.Store.Watching;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Tokens;

/// <summary>Authenticates and authorizes callers. While auth is disabled, every caller is anonymous and may do
/// everything, and a check costs one field read.</summary>
/// <param name="takesCertificates">Whether a caller without a token is identified by its client certificate.</param>
internal sealed class Authorizer(AuthStore auth, StoreParts store, IUserTokens tokens, bool takesCertificates)
{
    /// <summary>Marks calls made by the JSON gateway, which must not be authenticated by a TLS certificate. etcd's
    /// gateway connects with its own certificate, whose common name would otherwise be taken as the user.</summary>
    public const string GatewayHeader = "grpcgateway-accept";

    public const string TokenHeader = "token";

    private const string AuthorizationHeader = "authorization";
    private const string BearerPrefix = "Bearer ";

    public bool IsAuthDisabled => !auth.IsEnabled;

    /// <summary>Identifies the caller by token, or else by certificate. A caller with neither is anonymous. Throws if
    /// the token is invalid.</summary>
    public Caller Identify(ServerCallContext context)
    {
        GrpcErrors.ThrowIfRefused(Identify(context, out Caller caller));
        return caller;
    }

    /// <summary>Identifies the caller. Returns an error for an invalid token instead of throwing, so that other errors
    /// can be reported first.</summary>
    public KvError Identify(ServerCallContext context, out Caller caller)
    {
        caller = default;
        if (IsAuthDisabled)
            return KvError.None;
        if (TokenOf(context) is not { } token)
            caller = IdentifyByCertificate(context);
        else if (!tokens.TryFind(token, auth, out caller))
            return KvError.InvalidAuthToken;
        (context as GrpcCall)?.UserName = caller.UserName;
        return KvError.None;
    }

    /// <summary>Names the user of a call whose handler did not need one; null if there is none.</summary>
    public string? PeekUserName(GrpcCall call) => IsAuthDisabled ? null
        : TokenOf(call) is not { } token ? IdentifyByCertificate(call).UserName
        : tokens.TryFind(token, auth, out Caller caller) ? caller.UserName
        : null;

    /// <summary>Answers a <see cref="LoginCheck"/>; null if the call has none. A certificate replaces the login only if
    /// its user has the root role.</summary>
    public string? CheckLogin(ServerCallContext context)
    {
        if (HeaderOf(context, LoginCheck.Header) is null)
            return null;
        if (IsAuthDisabled)
            return LoginCheck.Off;
        bool isKnown = Identify(context, out Caller caller) == KvError.None && !caller.IsAnonymous;
        return isKnown && (TokenOf(context) is null ? IsRoot(caller) : caller.AuthRevision >= auth.Revision)
            ? LoginCheck.Valid
            : LoginCheck.Due;
    }

    /// <summary>Throws unless the caller has the root role or auth is disabled.</summary>
    public Caller RequireRoot(ServerCallContext context)
    {
        Caller caller = Identify(context);
        GrpcErrors.ThrowIfRefused(auth.CheckRoot(caller.UserName));
        return caller;
    }

    /// <summary>Requires the root role for a token forwarded by another member. The token is empty if the client sent
    /// none.</summary>
    public void RequireRoot(string token)
    {
        Caller caller = default;
        if (!IsAuthDisabled && token.Length > 0 && !tokens.TryFind(token, auth, out caller))
            throw GrpcErrors.ToException(KvError.InvalidAuthToken);
        GrpcErrors.ThrowIfRefused(auth.CheckRoot(caller.UserName));
    }

    /// <summary>Throws if auth is enabled and the caller is not authenticated.</summary>
    public Caller RequireUser(ServerCallContext context)
    {
        Caller caller = Identify(context);
        if (!IsAuthDisabled && caller.IsAnonymous)
            throw GrpcErrors.ToException(KvError.UserEmpty);
        return caller;
    }

    public KvError CheckRead(Caller caller, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        auth.CheckRange(caller, isWrite: false, key, rangeEnd);

    /// <summary>Checks that the caller may control a lease, which requires access to all keys attached to it.
    /// A sealed cluster renews no lease, because its holder would keep a lock that the other site grants again.
    /// </summary>
    public KvError CheckLease(Caller caller, long lease) => store.Alarms.Seal is not null ? KvError.Sealed
        : IsAuthDisabled ? KvError.None : PermissionChecks.Lease(store, caller, lease);

    /// <summary>Whether the caller is root, or auth is off.</summary>
    public bool IsRoot(Caller caller) => auth.CheckRoot(caller.UserName) == KvError.None;

    public KvError CheckRead(Caller caller, in WatchRange range) => CheckRead(caller, range.Key, range.RangeEnd);

    /// <summary>Checks permissions for both branches of a transaction.</summary>
    public KvError CheckTxn(Caller caller, ReadOnlySpan<byte> request) =>
        IsAuthDisabled ? KvError.None : PermissionChecks.Txn(store, caller, request);

    /// <summary>The token that the caller sent, if it sent one.</summary>
    public static string? TokenOf(ServerCallContext context)
    {
        string? token = HeaderOf(context, TokenHeader) ?? HeaderOf(context, AuthorizationHeader);
        return token?.StartsWith(BearerPrefix, StringComparison.Ordinal) == true ? token[BearerPrefix.Length..] : token;
    }

    // Avoids building the full Metadata collection where possible. If a header is repeated, the last value wins.
    private static string? HeaderOf(ServerCallContext context, string name)
    {
        if (context is not GrpcCall call)
            return context.RequestHeaders.GetValue(name);
        return call.TryGetHeader(name, out StringValues values) && values.Count > 0 ? values[^1] : null;
    }

    private Caller IdentifyByCertificate(ServerCallContext context)
    {
        if (!takesCertificates || HeaderOf(context, GatewayHeader) is not null)
            return default;
        ulong revision = auth.Revision;
        string? name = context.AuthContext.FindPropertiesByName(CertificateNames.CommonNameProperty)
            .FirstOrDefault()?.Value;
        return string.IsNullOrEmpty(name) ? default : new Caller(name, revision);
    }
}
