using Grpc.Core;
using Kv.Client;
using Kv.Client.Tls;
using Kv.Grpc;
using Kv.Store;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Tokens;

/// <summary>Authenticates and authorizes callers. While auth is disabled, every caller is anonymous and may do
/// everything, and a check costs one field read.
/// <para>A call needs valid credentials when it begins. A long call then keeps a <see cref="CallLogin"/>, and checks
/// it before each further step.</para>
/// <para>Any change of users or roles makes a JWT stale. A stale JWT still identifies its user while that user has the
/// same password, so a script can go on after its own change. As in etcd, reads and writes of keys refuse it, because
/// they compare the caller's auth revision with the store's.</para></summary>
/// <param name="catchUp">Waits until this member has applied everything that was committed before the call.</param>
/// <param name="takesCertificates">Whether a caller without a token is identified by its client certificate.</param>
internal sealed class Authorizer(
    AuthStore auth, StoreParts store, IUserTokens tokens, Func<ValueTask> catchUp, bool takesCertificates)
{
    /// <summary>Marks calls made by the JSON gateway, which must not be authenticated by a TLS certificate. etcd's
    /// gateway connects with its own certificate, whose common name would otherwise be taken as the user.</summary>
    public const string GatewayHeader = "grpcgateway-accept";

    public const string TokenHeader = "token";

    private const string AuthorizationHeader = "authorization";
    private const string BearerPrefix = "Bearer ";
    private const string DescribeMethod = "/kvoperator.MemberState/Describe";
    private const int CatchUpAttemptsMax = 3;

    // A caller with this auth revision never becomes stale. It must not reach the log.
    private const ulong AnyRevision = ulong.MaxValue;

    public bool IsAuthDisabled => !auth.IsEnabled;

    public TokenRefusalLog? Refusals { get; init; }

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
        KvError error = KvError.None;
        var call = context as GrpcCall;
        if (call?.InheritedLogin is CallLogin login)
            error = Resume(login, auth.Revision, out caller);
        else if (TokenOf(context) is { } token)
            error = IdentifyByToken(token, context, out caller);
        else
            caller = IdentifyByCertificate(context);
        if (error == KvError.None)
            call?.UserName = caller.UserName;
        return error;
    }

    /// <summary>Whether the caller's credentials are valid, and have the current auth revision.</summary>
    public bool HasCurrentCredentials(ServerCallContext context, out Caller caller)
    {
        ulong revision = auth.Revision; // read first, so that a simple token is never stale
        if (Identify(context, out caller) != KvError.None)
            return false;
        return caller.IsAnonymous || caller.AuthRevision >= revision;
    }

    /// <summary>Throws if the caller has sent a token that is unknown, forged or expired. The auth revision of a JWT
    /// does not matter, because an outside issuer of tokens asks for the current one with its previous token.</summary>
    public void RefuseInvalidToken(ServerCallContext context)
    {
        if (!IsAuthDisabled && TokenOf(context) is { } token)
            GrpcErrors.ThrowIfRefused(Report(tokens.Find(token, auth, out _), "", context));
    }

    /// <summary>Records the credentials of a long call, even while auth is disabled: it may be enabled later.</summary>
    public CallLogin LoginOf(ServerCallContext context)
    {
        if (context is GrpcCall { InheritedLogin: CallLogin inherited })
            return inherited;
        if (TokenOf(context) is not { } token)
            return new CallLogin(IdentifyByCertificate(context).UserName, TokenRevision: null);
        tokens.Find(token, auth, out Caller caller);
        return new CallLogin(caller.UserName, caller.AuthRevision);
    }

    /// <summary>Names the user of a call whose handler did not need one; null if there is none.</summary>
    public string? PeekUserName(GrpcCall call) => IsAuthDisabled ? null
        : TokenOf(call) is not { } token ? IdentifyByCertificate(call).UserName
        : tokens.Find(token, auth, out Caller caller) == TokenRefusal.None ? caller.UserName
        : null;

    /// <summary>Answers a <see cref="LoginCheck"/>; null if the call has none. A certificate replaces the login only if
    /// its user has the root role.</summary>
    public string? CheckLogin(ServerCallContext context)
    {
        if (HeaderOf(context, LoginCheck.Header) is null)
            return null;
        if (IsAuthDisabled)
            return LoginCheck.Off;
        bool isKnown = HasCurrentCredentials(context, out Caller caller) && !caller.IsAnonymous;
        return isKnown && (TokenOf(context) is not null || IsRoot(caller)) ? LoginCheck.Valid : LoginCheck.Due;
    }

    /// <summary>Throws unless the caller has the root role or auth is disabled. It honors a role that was just granted
    /// through another member.</summary>
    public async ValueTask<Caller> RequireRootAsync(ServerCallContext context)
    {
        await CatchUpIfDeniedAsync(auth.CheckRoot(Identify(context).UserName));
        return RequireRootAfterCatchUp(context);
    }

    /// <summary>The same, for a call that has already waited for a read index.</summary>
    public Caller RequireRootAfterCatchUp(ServerCallContext context)
    {
        Caller caller = Identify(context);
        GrpcErrors.ThrowIfRefused(auth.CheckRoot(caller.UserName));
        return caller;
    }

    /// <summary>Throws unless the user of a long call is still root.</summary>
    public async ValueTask RequireRootAsync(CallLogin login)
    {
        await CatchUpIfDeniedAsync(CheckRoot(login));
        GrpcErrors.ThrowIfRefused(CheckRoot(login));
    }

    /// <summary>Throws unless the caller may read the range.</summary>
    public async ValueTask<Caller> RequireReadAsync(ServerCallContext context, byte[] key, byte[] rangeEnd)
    {
        await CatchUpIfDeniedAsync(CheckRead(Identify(context), key, rangeEnd));
        Caller caller = Identify(context);
        GrpcErrors.ThrowIfRefused(CheckRead(caller, key, rangeEnd));
        return caller;
    }

    /// <summary>Throws unless the caller may revoke the lease.</summary>
    public async ValueTask<Caller> RequireLeaseAsync(ServerCallContext context, long lease)
    {
        await CatchUpIfDeniedAsync(PermissionChecks.Lease(store, RequireUser(context), lease));
        Caller caller = RequireUser(context);
        GrpcErrors.ThrowIfRefused(PermissionChecks.Lease(store, caller, lease));
        return caller;
    }

    /// <summary>If a check has failed for want of a right, waits for the entries that may grant it. The check must
    /// then be repeated. Throws if the cluster has no quorum.</summary>
    public ValueTask CatchUpIfDeniedAsync(KvError error) => IsDenial(error) ? catchUp() : ValueTask.CompletedTask;

    /// <summary>Whether a check has failed for want of a right, which an entry that is yet to be applied may grant.
    /// </summary>
    public static bool IsDenial(KvError error) => error is KvError.PermissionDenied or KvError.UserNotFound;

    /// <summary>Catches up before a check that must not fail for want of a quorum. Without one, this member's own state
    /// then decides.</summary>
    public async Task TryCatchUpAsync()
    {
        for (int attempt = 0; attempt < CatchUpAttemptsMax; attempt++)
        {
            try
            {
                await catchUp();
                return;
            }
            catch (RpcException failure)
            {
                // A member that has just found its leader is likely to lag, so that is the time to try again.
                if (failure.Status.Detail != KvErrorTable.Text(KvError.LeaderChanged))
                    return;
            }
        }
    }

    /// <summary>Requires the root role for a token forwarded by another member, which may have applied more entries.
    /// The token is empty if the client sent none.</summary>
    public async ValueTask RequireRootAsync(string token)
    {
        if (CheckRoot(token) == KvError.None)
            return;
        await catchUp();
        GrpcErrors.ThrowIfRefused(CheckRoot(token));
    }

    /// <summary>Throws if auth is enabled and the caller is not authenticated.</summary>
    public Caller RequireUser(ServerCallContext context)
    {
        Caller caller = Identify(context);
        if (!IsAuthDisabled && caller.IsAnonymous)
            throw GrpcErrors.ToException(KvError.UserEmpty);
        return caller;
    }

    /// <summary>Whether the call is one by which the operator looks at a member. It must get an answer without a
    /// quorum, when no login works and the member cannot catch up.</summary>
    public static bool MustWorkWithoutQuorum(ServerCallContext context) =>
        context.Method == DescribeMethod || HeaderOf(context, LoginCheck.Header) is not null;

    /// <summary>Like <see cref="RequireUser"/>, for such a call. A JWT also passes if it is ahead of this member.
    /// </summary>
    public Caller RequireUserWithoutQuorum(ServerCallContext context)
    {
        if (IsAuthDisabled)
            return default;
        CallLogin login = LoginOf(context);
        ulong revision = auth.Revision;
        bool isAhead = login.TokenRevision > revision && auth.HasPasswordOf(login.UserName, revision);
        return isAhead ? new Caller(login.UserName, revision) : RequireUser(context);
    }

    public KvError CheckRead(Caller caller, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd) =>
        auth.CheckRange(caller, isWrite: false, key, rangeEnd);

    /// <summary>Checks that a long call may still read a range. Thread-safe.</summary>
    public KvError CheckRead(CallLogin login, ReadOnlySpan<byte> key, ReadOnlySpan<byte> rangeEnd)
    {
        KvError error = Resume(login, AnyRevision, out Caller caller);
        return error == KvError.None ? CheckRead(caller, key, rangeEnd) : error;
    }

    /// <summary>Checks that the user of a long call is still root.</summary>
    public KvError CheckRoot(CallLogin login)
    {
        KvError error = Resume(login, AnyRevision, out Caller caller);
        return error == KvError.None ? auth.CheckRoot(caller.UserName) : error;
    }

    /// <summary>Checks that no right has changed since the caller of a single read was identified.</summary>
    public KvError CheckUnchanged(Caller caller)
    {
        if (IsAuthDisabled)
            return KvError.None;
        if (caller.IsAnonymous)
            return KvError.UserEmpty;
        return caller.AuthRevision == auth.Revision ? KvError.None : KvError.AuthOldRevision;
    }

    /// <summary>Makes the checks that applying the write will repeat.</summary>
    public KvError CheckWrite(Caller caller, int field, ReadOnlySpan<byte> request)
    {
        KvError error = IsAuthDisabled ? KvError.None : PermissionChecks.CheckProposal(store, caller, field, request);
        return error == KvError.None ? store.Alarms.WriteRefusal : error;
    }

    /// <summary>Throws if a seal or a CORRUPT alarm stops writes, unless another member has just lifted it.</summary>
    public async ValueTask RequireWritableAsync()
    {
        if (store.Alarms.WriteRefusal == KvError.None)
            return;
        await catchUp();
        GrpcErrors.ThrowIfRefused(store.Alarms.WriteRefusal);
    }

    /// <summary>Throws unless a stream may renew a lease, which requires write access to all of its keys. The stream's
    /// token may have expired since the stream began.
    /// </summary>
    public async ValueTask RequireRenewalAsync(ServerCallContext context, CallLogin login, long lease)
    {
        if (!IsAuthDisabled)
            NoteUse(context, login);
        KvError error = CheckRenewal(login, lease);
        if (error == KvError.None)
            return;

        await (login.TokenRevision > auth.Revision ? catchUp() : CatchUpIfDeniedAsync(error));
        error = CheckRenewal(login, lease);
        if (error == KvError.InvalidAuthToken)
            Identify(context, out _); // logs the reason
        GrpcErrors.ThrowIfRefused(error);
    }

    /// <summary>Whether the caller is root, or auth is off.</summary>
    public bool IsRoot(Caller caller) => auth.CheckRoot(caller.UserName) == KvError.None;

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

    /// <summary>Names the user of a long call for the audit log, and extends the life of its simple token.</summary>
    private void NoteUse(ServerCallContext context, CallLogin login)
    {
        (context as GrpcCall)?.UserName = login.UserName;
        if (TokenOf(context) is { } token)
            tokens.Find(token, auth, out _);
    }

    private KvError CheckRoot(string token)
    {
        Caller caller = default;
        KvError error = KvError.None;
        if (!IsAuthDisabled && token.Length > 0)
            error = IdentifyByToken(token, context: null, out caller);
        return error == KvError.None ? auth.CheckRoot(caller.UserName) : error;
    }

    private KvError CheckRenewal(CallLogin login, long lease)
    {
        KvError error = Resume(login, AnyRevision, out Caller caller);
        if (error != KvError.None)
            return error;

        // A lease without keys needs no permission, but it does need a user.
        if (auth.CheckRoot(caller.UserName) is (KvError.UserEmpty or KvError.UserNotFound) and var unknown)
            return unknown;

        // The holder of a lease in a sealed cluster would keep a lock that the other site grants again.
        return store.Alarms.Seal is not null ? KvError.Sealed : PermissionChecks.Lease(store, caller, lease);
    }

    private KvError Resume(CallLogin login, ulong revision, out Caller caller)
    {
        caller = default;
        if (login.TokenRevision is { } validAt && !auth.HasPasswordOf(login.UserName, validAt))
            return IsAuthDisabled ? KvError.None : KvError.InvalidAuthToken;
        if (login.UserName.Length > 0)
            caller = new Caller(login.UserName, revision);
        return KvError.None;
    }

    private KvError IdentifyByToken(string token, ServerCallContext? context, out Caller caller)
    {
        ulong revision = auth.Revision; // read first, so that a simple token is never stale
        TokenRefusal refusal = tokens.Find(token, auth, out caller);
        if (refusal == TokenRefusal.None && caller.AuthRevision != revision)
            refusal = CheckOtherRevision(caller, revision);
        return Report(refusal, caller.UserName, context);
    }

    private TokenRefusal CheckOtherRevision(Caller caller, ulong revision)
    {
        // The call has waited for this member to catch up. So a later revision belongs to another history, such as
        // the one before a restore, and no change of users here would make that token stale.
        if (caller.AuthRevision > auth.Revision)
            return TokenRefusal.OtherHistory;

        // A JWT cannot be revoked, so a stale one is accepted only if its user is known to have the same password.
        bool isStale = caller.AuthRevision < revision;
        return isStale && !auth.HasPasswordOf(caller.UserName, caller.AuthRevision)
            ? TokenRefusal.PasswordMayHaveChanged
            : TokenRefusal.None;
    }

    /// <summary>Logs a refusal, and returns the error after which every client library logs in again.</summary>
    private KvError Report(TokenRefusal refusal, string userName, ServerCallContext? context)
    {
        if (refusal == TokenRefusal.None)
            return KvError.None;
        Refusals?.Report(refusal, userName, context);
        return KvError.InvalidAuthToken;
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
