using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Operator.Clusters.Model;
using Kvoperator;

namespace Kv.Operator.Members;

/// <summary>Calls members over etcd's gRPC API. Status queries have a short timeout, so that a hung member barely
/// delays a reconcile. Calls that change the cluster get enough time to reach a quorum. If a compaction or
/// defragmentation of a large database times out, no work is lost, because the member continues a compaction by itself,
/// and resumes a defragmentation with the next call.</summary>
public sealed class GrpcMemberClient(MemberChannels channels, TimeProvider clock) : IMemberClient, IMemberCalls
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);

    internal static readonly TimeSpan ChangeLimit = TimeSpan.FromSeconds(7);

    /// <summary>The timeout for a compaction or a defragmentation. No call to a member has a longer timeout.</summary>
    internal static readonly TimeSpan StoreLimit = TimeSpan.FromMinutes(5);

    public Task<MemberReport?> AskAsync(MemberEndpoint member, CancellationToken cancellationToken) =>
        AskAsync(member, _ => { }, cancellationToken);

    public async Task<StartStatus?> AskStartAsync(MemberEndpoint metrics, CancellationToken cancellationToken)
    {
        string? json = await channels.GetAsync(metrics, StartStatus.Path, QueryTimeout, cancellationToken);
        return json is null ? null : StartStatus.Parse(json);
    }

    public async Task<CatchUpMetrics?> AskCatchUpAsync(MemberEndpoint metrics, CancellationToken cancellationToken)
    {
        string? page = await channels.GetMetricsAsync(metrics, QueryTimeout, cancellationToken);
        return page is null ? null : CatchUpMetrics.Parse(page);
    }

    /// <summary>Asks a member for its state and the member list. A voter with a quorum is also asked whether
    /// authentication is on. If it is, and the member is the leader, the operator checks that its own user has the root
    /// role.</summary>
    /// <param name="onFailure">Receives the cause if the connection fails.</param>
    /// <returns>Null if the member does not answer. If it rejects the operator's login, the method throws
    /// <see cref="MemberCallException"/> instead.</returns>
    public async Task<MemberReport?> AskAsync(
        MemberEndpoint member, Action<ConnectionFailure> onFailure, CancellationToken cancellationToken)
    {
        channels.CloseOtherScheme(member);
        try
        {
            MemberReport report = await ReadReportAsync(member, cancellationToken);
            if (report.Members is null)
                return report;

            // Every voter is asked whether authentication is enabled, and not only the leader, because during an
            // adoption the leader may be one of the original etcd members.
            bool? isAuthEnabled = await IsAuthEnabledAsync(member, cancellationToken);
            bool isLeader = report.Answer.LeaderId == report.Answer.Id;
            string? denial = null;
            if (isLeader && isAuthEnabled == true)
                denial = await CheckRootAsync(member, cancellationToken);
            return report with { IsAuthEnabled = isAuthEnabled, Denial = denial };
        }
        catch (RpcException exception) when (IsAccessDenied(exception))
        {
            throw new MemberCallException(exception.Status.Detail, exception);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            if (ConnectionFailure.Of(member, exception) is { } cause)
                onFailure(cause);
            return null;
        }
    }

    /// <summary>The exception for a failure says whether a certificate or the login was the cause.</summary>
    public async Task<MemberReport> AskForeignAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            return await ReadReportAsync(member, cancellationToken);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            // This exception means that the address is outside the networks that --adoption-ranges allows.
            if (InnermostOf(exception) is UnauthorizedAccessException outsideRanges)
                throw new MemberCallException(outsideRanges.Message, exception);
            bool isTlsFailure = IsTlsFailure(exception);
            bool isCertificateRejected = !isTlsFailure && IsClientCertificateRejected(member, exception);
            string detail = (isTlsFailure ? InnermostOf(exception).Message : exception.Status.Detail).Split('\n')[0];
            string hint = isCertificateRejected ? " The member may not trust the operator's client certificate." : "";
            throw new MemberCallException($"{detail}{hint} ({exception.StatusCode})", exception)
            {
                IsUntrusted = isTlsFailure || isCertificateRejected,
                IsDenied = IsAccessDenied(exception),
            };
        }
        catch (CryptographicException exception)
        {
            throw new MemberCallException(exception.Message, exception) { IsUntrusted = true };
        }
    }

    /// <summary>Lists the cluster's active NOSPACE and CORRUPT alarms.</summary>
    public async Task<IReadOnlyList<ObservedAlarm>> ListAlarmsAsync(
        MemberEndpoint member, CancellationToken cancellationToken)
    {
        AlarmResponse answer = await ChangeAsync(member, "list alarms", (invoker, options) =>
            new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get }, options), ChangeLimit,
            cancellationToken);

        // A seal is stored as alarms, which are left out because they report no fault.
        return
        [
            .. answer.Alarms
                .Where(alarm => alarm.Alarm is AlarmType.Nospace or AlarmType.Corrupt)
                .Where(alarm => !Seals.IsPart(alarm, answer.Alarms))
                .Select(alarm => new ObservedAlarm(
                    alarm.MemberID,
                    alarm.Alarm == AlarmType.Nospace ? AlarmKind.NoSpace : AlarmKind.Corrupt)),
        ];
    }

    public async Task<AuthorityClients?> DrainClientsAsync(
        MemberEndpoint member,
        IReadOnlyList<string> authorities,
        TimeSpan olderThan,
        CancellationToken cancellationToken)
    {
        var request = new DrainClientsRequest
        {
            Authorities = { authorities },
            OlderThanSeconds = (uint)Math.Ceiling(olderThan.TotalSeconds),
        };
        try
        {
            return MemberDescriptions.ToClients(await ChangeAsync(member, "list its clients", (invoker, options) =>
                new MemberState.MemberStateClient(invoker).DrainClientsAsync(request, options), QueryTimeout,
                cancellationToken));
        }
        catch (MemberCallException exception) when (
            exception.InnerException is RpcException { StatusCode: StatusCode.Unimplemented })
        {
            return null;
        }
    }

    public Task AddLearnerAsync(MemberEndpoint member, string peerUrl, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"add the learner {peerUrl}", (invoker, options) =>
            new Cluster.ClusterClient(invoker).MemberAddAsync(
                new MemberAddRequest { PeerURLs = { peerUrl }, IsLearner = true }, options), ChangeLimit,
            cancellationToken);

    public Task PromoteAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"promote member {id:x}", (invoker, options) =>
            new Cluster.ClusterClient(invoker).MemberPromoteAsync(
                new MemberPromoteRequest { ID = id }, options), ChangeLimit, cancellationToken);

    public Task RemoveAsync(MemberEndpoint member, ulong id, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"remove member {id:x}", (invoker, options) =>
            new Cluster.ClusterClient(invoker).MemberRemoveAsync(
                new MemberRemoveRequest { ID = id }, options), ChangeLimit, cancellationToken);

    public Task UpdateAsync(MemberEndpoint member, ulong id, string peerUrl, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"give member {id:x} the URL {peerUrl}", (invoker, options) =>
            new Cluster.ClusterClient(invoker).MemberUpdateAsync(
                new MemberUpdateRequest { ID = id, PeerURLs = { peerUrl } }, options), ChangeLimit, cancellationToken);

    public Task MoveLeaderAsync(MemberEndpoint leader, ulong to, CancellationToken cancellationToken) =>
        ChangeAsync(leader, $"move leadership to {to:x}", (invoker, options) =>
            new Maintenance.MaintenanceClient(invoker).MoveLeaderAsync(
                new MoveLeaderRequest { TargetID = to }, options), ChangeLimit, cancellationToken);

    public Task CompactAsync(MemberEndpoint member, long quotaBytes, CancellationToken cancellationToken) =>
        new HistoryTrimmer(this, member, quotaBytes).TrimAsync(cancellationToken);

    public Task DefragmentAsync(MemberEndpoint member, CancellationToken cancellationToken) =>
        ChangeAsync(
            member,
            "defragment its database",
            (invoker, options) => new Maintenance.MaintenanceClient(invoker).DefragmentAsync(
                new DefragmentRequest(), options),
            StoreLimit,
            cancellationToken);

    /// <summary>Deactivates a NOSPACE or CORRUPT alarm, like <c>etcdctl alarm disarm</c>.</summary>
    public Task DisarmAsync(MemberEndpoint member, ObservedAlarm alarm, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"disarm the {alarm.Kind} alarm", (invoker, options) =>
            new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                new AlarmRequest
                {
                    Action = AlarmRequest.Types.AlarmAction.Deactivate,
                    MemberID = alarm.MemberId,
                    Alarm = alarm.Kind == AlarmKind.NoSpace ? AlarmType.Nospace : AlarmType.Corrupt,
                },
                options), ChangeLimit, cancellationToken);

    /// <summary>Sends etcd's Alarm call, with the seal's ID in a header.</summary>
    public Task SealAsync(MemberEndpoint member, string id, bool isSealed, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"{(isSealed ? "set" : "lift")} the seal {id}", (invoker, options) =>
            new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                Seals.Request(id, isSealed), options.WithHeaders([.. options.Headers ?? [], new(Seals.Header, id)])),
            ChangeLimit, cancellationToken);

    // Whether a member denied the operator access. An invalid token does not count as a denial, because a token that is
    // refused right after a login has either not reached this member yet, or is already stale.
    private static bool IsAccessDenied(RpcException refused) => Logins.IsDenied(refused);

    /// <summary>Asks a member, without logging in, whether authentication is on. A refusal for lack of a login also
    /// means that it is on. Returns null if the call fails for another reason.</summary>
    private async Task<bool?> IsAuthEnabledAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            AuthStatusResponse status = await new Auth.AuthClient(Briefly(member))
                .AuthStatusAsync(new AuthStatusRequest(), Within(QueryTimeout, token: null, cancellationToken));
            return status.Enabled;
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return Logins.IsRefused(exception) ? true : null;
        }
    }

    /// <summary>Checks that the operator's etcd user has the root role, by a call that only root may make. Any user may
    /// query a member's status, so a missing role would otherwise show only when a repair depends on it.</summary>
    /// <returns>The member's error if it denies access; null if the call succeeds or fails for another
    /// reason.</returns>
    private async Task<string?> CheckRootAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            await LoggedInAsync(member, QueryTimeout, async options => await new Auth.AuthClient(Briefly(member))
                .RoleListAsync(new AuthRoleListRequest(), options), cancellationToken);
            return null;
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return IsAccessDenied(exception) ? exception.Status.Detail : null;
        }
    }

    /// <summary>Makes a call with the operator's authentication token, and logs in first if the member requires that.
    /// If the member refuses the token, the method logs in again and repeats the call, unless the password has just
    /// been rejected.</summary>
    private async Task<T> LoggedInAsync<T>(
        MemberEndpoint member, TimeSpan limit, Func<CallOptions, Task<T>> call, CancellationToken cancellationToken)
    {
        (string? firstToken, RpcException? loginFailure) = await LogInIfDueAsync(member, limit, cancellationToken);
        try
        {
            return await call(Within(limit, firstToken, cancellationToken));
        }
        catch (RpcException exception) when (
            Logins.IsRefused(exception) && loginFailure is not null && Logins.IsWrongPassword(loginFailure))
        {
            // The login's own error names the real cause, a wrong password, which another login would not mend.
            throw loginFailure;
        }
        catch (RpcException exception) when (member.Login is { } login && Logins.IsRefused(exception))
        {
            return await Logins.RetryIfStaleAsync(async () =>
            {
                string? token = await login.RenewAsync(channels, member, Within(ChangeLimit, null, cancellationToken));
                return await call(Within(limit, token, cancellationToken));
            });
        }
    }

    /// <summary>Returns the authentication token for the next call, and logs in first if the member requires that. A
    /// failed login is returned rather than thrown, so that the call is still tried: a member without a quorum issues
    /// no token, but may accept the operator's client certificate.</summary>
    private async Task<(string? Token, RpcException? Failure)> LogInIfDueAsync(
        MemberEndpoint member, TimeSpan limit, CancellationToken cancellationToken)
    {
        if (member.Login is not { } login)
            return (null, null);
        string? token = login.Token;
        limit = limit < ChangeLimit ? limit : ChangeLimit;

        // This call asks the member whether it needs a new login ("Due") or accepts the present token.
        LoginCheck check = await LoginCheck.AskAsync(Briefly(member), Within(limit, token, cancellationToken));
        if (check.Answer != LoginCheck.Due)
            return (token, null);
        try
        {
            // A learner cannot issue tokens, so the login goes to a known voter.
            MemberEndpoint issuer = check.IsLearner ? login.Voter ?? member : member;
            return (await login.RenewAsync(channels, issuer, Within(limit, null, cancellationToken)), null);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return (token, exception);
        }
    }

    /// <summary>Reads a member's report, after logging in if necessary. A member that returns the member list is a
    /// voter, and is remembered for the logins of learners.</summary>
    private async Task<MemberReport> ReadReportAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        MemberReport report = await LoggedInAsync(
            member, QueryTimeout, options => ReadReportAsync(member, options, cancellationToken), cancellationToken);
        if (report.Members is not null)
            member.Login?.NoteVoter(member);
        return report;
    }

    /// <summary>Reads a member's state and, unless it is a learner, the member list.</summary>
    private async Task<MemberReport> ReadReportAsync(
        MemberEndpoint member, CallOptions options, CancellationToken cancellationToken)
    {
        MemberDescription state = await DescribeAsync(member, options, cancellationToken);
        IReadOnlyList<MemberListItem>? list = null;
        if (state.Status is { IsLearner: false })
            list = await ListAsync(Briefly(member), options);
        return MemberDescriptions.ToReport(member.Member, state, list);
    }

    /// <summary>Asks a member for its state with kv-node's own gRPC service MemberState. etcd lacks that service, so
    /// its state is put together from Maintenance.Status and the HTTP page /version.</summary>
    private async Task<MemberDescription> DescribeAsync(
        MemberEndpoint member, CallOptions options, CancellationToken cancellationToken)
    {
        CallInvoker invoker = Briefly(member);
        try
        {
            return await new MemberState.MemberStateClient(invoker).DescribeAsync(new DescribeRequest(), options);
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.Unimplemented)
        {
            Task<string> version = channels.ClusterVersionAsync(member, QueryTimeout, cancellationToken);
            StatusResponse status =
                await new Maintenance.MaintenanceClient(invoker).StatusAsync(new StatusRequest(), options);
            return MemberDescriptions.OfEtcd(status, await version);
        }
    }

    /// <summary>Whether the TLS handshake failed, locally or through an alert from the server. With TLS 1.3 that alert
    /// arrives after the handshake appears to be complete.</summary>
    private static bool IsTlsFailure(RpcException refused)
    {
        for (Exception? each = refused.Status.DebugException; each is not null; each = each.InnerException)
        {
            if (each is AuthenticationException or CryptographicException ||
                each.GetType().Name.Contains("OpenSsl", StringComparison.Ordinal))
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Whether the member has probably rejected the operator's client certificate. The alert of TLS 1.3 is
    /// often lost, so a connection that was opened and then cut counts as a rejection, but a failure to connect does
    /// not.</summary>
    private static bool IsClientCertificateRejected(MemberEndpoint member, RpcException refused)
    {
        if (member.Trust is not { Certificate.Length: > 0 } || member.Address.Scheme != Uri.UriSchemeHttps)
            return false;
        bool isCut = false;
        for (Exception? each = refused.Status.DebugException; each is not null; each = each.InnerException)
        {
            if (each is SocketException { SocketErrorCode: not (SocketError.ConnectionReset or SocketError.Shutdown) })
                return false;
            isCut |= each is IOException or HttpRequestException
            {
                HttpRequestError: not (HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError),
            };
        }

        return isCut;
    }

    private static Exception InnermostOf(RpcException refused)
    {
        Exception innermost = refused.Status.DebugException ?? refused;
        while (innermost.InnerException is { } inner)
            innermost = inner;
        return innermost;
    }

    /// <summary>Reads the member list linearizably; null if that fails, as it does without a quorum. A refused login is
    /// thrown, so that the caller can log in again.</summary>
    private static async Task<IReadOnlyList<MemberListItem>?> ListAsync(CallInvoker invoker, CallOptions options)
    {
        try
        {
            // A linearizable response proves that the member reaches a quorum and has applied all earlier entries.
            MemberListResponse list = await new Cluster.ClusterClient(invoker).MemberListAsync(
                new MemberListRequest { Linearizable = true }, options);
            return
            [
                .. list.Members.Select(member => new MemberListItem(
                    member.ID, member.Name, member.PeerURLs.FirstOrDefault() ?? "", member.IsLearner)
                {
                    OtherPeerUrls = [.. member.PeerURLs.Skip(1)],
                    ClientUrls = [.. member.ClientURLs],
                }),
            ];
        }
        catch (RpcException exception) when (!Logins.IsRefused(exception))
        {
            // A voter that has no quorum cannot serve a linearizable read, so its member list stays unknown.
            return null;
        }
    }

    public Task<T> CallAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, Task<T>> send,
        CancellationToken cancellationToken) =>
        CallAsync(member, what, send, ChangeLimit, cancellationToken);

    internal Task<T> ChangeAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call,
        TimeSpan limit,
        CancellationToken cancellationToken) =>
        CallAsync(member, what, async (invoker, options) => await call(invoker, options), limit, cancellationToken);

    /// <summary>Makes a gRPC call to a member as the operator's etcd user, and turns a failure into a
    /// <see cref="MemberCallException"/> with a readable message.</summary>
    /// <param name="what">The operation, as it follows "could not" in that message, such as "list alarms".</param>
    private async Task<T> CallAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, Task<T>> call,
        TimeSpan limit,
        CancellationToken cancellationToken)
    {
        try
        {
            return await LoggedInAsync(
                member, limit, options => call(channels.For(member, limit), options), cancellationToken);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            throw new MemberCallException(
                $"{member.Member} could not {what}: {exception.Status.Detail} ({exception.StatusCode})", exception)
            {
                IsDenied = IsAccessDenied(exception),
            };
        }
    }

    private CallInvoker Briefly(MemberEndpoint member) => channels.For(member, ChangeLimit);

    /// <summary>Builds a call's deadline, and its headers for tracing and authentication.</summary>
    private CallOptions Within(TimeSpan limit, string? token, CancellationToken cancellationToken)
    {
        global::Grpc.Core.Metadata? headers = TraceHeaders();
        if (token is not null)
            (headers ??= []).Add("token", token);
        return new CallOptions(headers, clock.GetUtcNow().UtcDateTime + limit, cancellationToken);
    }

    // Returns the W3C Trace Context header for a call, so that the member's spans appear in the reconcile's trace.
    // Returns null if no trace is being recorded.
    private static global::Grpc.Core.Metadata? TraceHeaders() =>
        Activity.Current is { IsAllDataRequested: true, Id: { } span } ? new() { { "traceparent", span } } : null;
}
