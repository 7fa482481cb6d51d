using System.Diagnostics;
using System.Net.Sockets;
using System.Security.Authentication;
using System.Security.Cryptography;
using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Members.EarlierReleases;
using Kvoperator;

namespace Kv.Operator.Members;

/// <summary>Calls members over etcd's gRPC API. Status queries have a short timeout, so that a hung member barely
/// delays a reconcile. Changes get enough time to reach a quorum. A timeout loses no work on a large database: a
/// compaction goes on in the member, and a defragmentation resumes with the next call.</summary>
public sealed class GrpcMemberClient(MemberChannels channels, TimeProvider clock) : IMemberClient, IMemberCalls
{
    private static readonly TimeSpan QueryTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan ChangeLimit = TimeSpan.FromSeconds(7);

    /// <summary>The longest timeout of any call.</summary>
    internal static readonly TimeSpan StoreLimit = TimeSpan.FromMinutes(5);

    public Task<MemberReport?> AskAsync(MemberEndpoint member, CancellationToken cancellationToken) =>
        AskAsync(member, _ => { }, cancellationToken);

    public async Task<StartStatus?> AskStartAsync(MemberEndpoint metrics, CancellationToken cancellationToken) =>
        await channels.GetAsync(metrics, StartStatus.Path, QueryTimeout, cancellationToken) is { } json
            ? StartStatus.Parse(json)
            : null;

    public async Task<CatchUpMetrics?> AskCatchUpAsync(MemberEndpoint metrics, CancellationToken cancellationToken) =>
        await channels.GetMetricsAsync(metrics, QueryTimeout, cancellationToken) is { } page
            ? CatchUpMetrics.Parse(page)
            : null;

    public async Task<MemberReport?> AskAsync(
        MemberEndpoint member, Action<ConnectionFailure> onFailure, CancellationToken cancellationToken)
    {
        channels.CloseOtherScheme(member);
        try
        {
            MemberReport report = await LookAsync(member, cancellationToken);
            if (report.Members is null)
                return report;

            // During an adoption the leader may be an etcd, so every voter is asked whether authentication is on.
            bool isLeader = report.Answer.LeaderId == report.Answer.Id;
            bool? isAuthEnabled = await IsAuthEnabledAsync(member, cancellationToken);
            return report with
            {
                IsAuthEnabled = isAuthEnabled,
                Denial = isLeader && isAuthEnabled == true ? await CheckRootAsync(member, cancellationToken) : null,
            };
        }
        catch (RpcException exception) when (IsLockedOut(exception))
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

    public async Task<MemberReport> AskForeignAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            return await LookAsync(member, cancellationToken);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            if (InnermostOf(exception) is UnauthorizedAccessException outside)
                throw new MemberCallException(outside.Message, exception);
            bool isAboutTrust = IsTlsFailure(exception);
            bool isShutOut = !isAboutTrust && IsClientCertificateRejected(member, exception);
            string detail = (isAboutTrust ? InnermostOf(exception).Message : exception.Status.Detail).Split('\n')[0];
            string hint = isShutOut ? " The member may not trust the operator's client certificate." : "";
            throw new MemberCallException($"{detail}{hint} ({exception.StatusCode})", exception)
            {
                IsUntrusted = isAboutTrust || isShutOut,
                IsDenied = IsLockedOut(exception),
            };
        }
        catch (CryptographicException exception)
        {
            throw new MemberCallException(exception.Message, exception) { IsUntrusted = true };
        }
    }

    public async Task<IReadOnlyList<ObservedAlarm>> ListAlarmsAsync(
        MemberEndpoint member, CancellationToken cancellationToken)
    {
        AlarmResponse answer = await ChangeAsync(member, "list alarms", (invoker, options) =>
            new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Get }, options), ChangeLimit,
            cancellationToken);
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

    public async Task CompactAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        RangeResponse now = await ChangeAsync(member, "read the revision", (invoker, options) =>
            new KV.KVClient(invoker).RangeAsync(
                new RangeRequest { Key = ByteString.CopyFrom(0), CountOnly = true }, options), ChangeLimit,
            cancellationToken);
        try
        {
            await ChangeAsync(member, "compact the key history", (invoker, options) =>
                new KV.KVClient(invoker).CompactAsync(
                    new CompactionRequest { Revision = now.Header.Revision, Physical = true },
                    options), StoreLimit, cancellationToken);
        }
        catch (MemberCallException exception) when (
            exception.InnerException is RpcException { StatusCode: StatusCode.OutOfRange })
        {
            // Already compacted: nothing was written since the last compaction (for example, the database is full), or
            // another client compacted first.
        }
    }

    public Task DefragmentAsync(MemberEndpoint member, CancellationToken cancellationToken) =>
        ChangeAsync(
            member,
            "defragment its database",
            (invoker, options) => new Maintenance.MaintenanceClient(invoker).DefragmentAsync(
                new DefragmentRequest(), options),
            StoreLimit,
            cancellationToken);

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

    public Task SealAsync(MemberEndpoint member, string id, bool isSealed, CancellationToken cancellationToken) =>
        ChangeAsync(member, $"{(isSealed ? "set" : "lift")} the seal {id}", (invoker, options) =>
            new Maintenance.MaintenanceClient(invoker).AlarmAsync(
                Seals.Request(id, isSealed), options.WithHeaders([.. options.Headers ?? [], new(Seals.Header, id)])),
            ChangeLimit, cancellationToken);

    // A token that is refused right after a login has yet to reach this member, or is already stale.
    private static bool IsLockedOut(RpcException refused) => Logins.IsDenied(refused);

    private async Task<bool?> IsAuthEnabledAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            AuthStatusResponse status = await new Auth.AuthClient(channels.For(member))
                .AuthStatusAsync(new AuthStatusRequest(), Within(QueryTimeout, token: null, cancellationToken));
            return status.Enabled;
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return Logins.IsRefused(exception) ? true : null;
        }
    }

    // Any user may query the status, so check the root role explicitly, before a repair depends on it.
    private async Task<string?> CheckRootAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        try
        {
            await LoggedInAsync(member, QueryTimeout, async options => await new Auth.AuthClient(channels.For(member))
                .RoleListAsync(new AuthRoleListRequest(), options), cancellationToken);
            return null;
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return IsLockedOut(exception) ? exception.Status.Detail : null;
        }
    }

    private async Task<T> LoggedInAsync<T>(
        MemberEndpoint member, TimeSpan limit, Func<CallOptions, Task<T>> call, CancellationToken cancellationToken)
    {
        (string? present, RpcException? failure) = await LogInIfDueAsync(member, limit, cancellationToken);
        try
        {
            return await call(Within(limit, present, cancellationToken));
        }
        catch (RpcException exception) when (
            Logins.IsRefused(exception) && failure is not null && Logins.IsWrongPassword(failure))
        {
            throw failure;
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

    // A failed login does not end the call: a member without a quorum issues no token, but may accept the certificate.
    private async Task<(string? Token, RpcException? Failure)> LogInIfDueAsync(
        MemberEndpoint member, TimeSpan limit, CancellationToken cancellationToken)
    {
        if (member.Login is not { Token: var token } login)
            return default;
        limit = limit < ChangeLimit ? limit : ChangeLimit;
        LoginCheck check = await LoginCheck.AskAsync(channels.For(member), Within(limit, token, cancellationToken));
        if (check.Answer != LoginCheck.Due)
            return (token, null);
        try
        {
            MemberEndpoint issuer = check.IsLearner ? login.Voter ?? member : member;
            return (await login.RenewAsync(channels, issuer, Within(limit, null, cancellationToken)), null);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            return (token, exception);
        }
    }

    private async Task<MemberReport> LookAsync(MemberEndpoint member, CancellationToken cancellationToken)
    {
        MemberReport report =
            await LoggedInAsync(
                member, QueryTimeout, options => LookAsync(member, options, cancellationToken), cancellationToken);
        if (report.Members is not null)
            member.Login?.NoteVoter(member);
        return report;
    }

    private async Task<MemberReport> LookAsync(
        MemberEndpoint member, CallOptions options, CancellationToken cancellationToken)
    {
        MemberDescription state = await DescribeAsync(member, options, cancellationToken);
        IReadOnlyList<MemberListItem>? list =
            state.Status is { IsLearner: false } ? await ListAsync(channels.For(member), options) : null;
        return MemberDescriptions.ToReport(member.Member, state, list);
    }

    private async Task<MemberDescription> DescribeAsync(
        MemberEndpoint member, CallOptions options, CancellationToken cancellationToken)
    {
        CallInvoker invoker = channels.For(member);
        try
        {
            return await new MemberState.MemberStateClient(invoker).DescribeAsync(new DescribeRequest(), options);
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.Unimplemented)
        {
            Task<string> version = channels.ClusterVersionAsync(member, QueryTimeout, cancellationToken);
            MemberDescription state = await StatusHeaders.DescribeAsync(invoker, options);
            state.ClusterVersion = await version;
            return state;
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

    // Detects a rejected client certificate. With TLS 1.3 the server closes the connection after our side of the
    // handshake is complete, and its alert is often lost. A failure to connect does not count.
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
            return null; // a voter without quorum
        }
    }

    public Task<T> CallAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, Task<T>> send,
        CancellationToken cancellationToken) =>
        CallAsync(member, what, send, ChangeLimit, cancellationToken);

    private Task<T> ChangeAsync<T>(
        MemberEndpoint member,
        string what,
        Func<CallInvoker, CallOptions, AsyncUnaryCall<T>> call,
        TimeSpan limit,
        CancellationToken cancellationToken) =>
        CallAsync(member, what, async (invoker, options) => await call(invoker, options), limit, cancellationToken);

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
                member, limit, options => call(channels.For(member), options), cancellationToken);
        }
        catch (RpcException exception) when (!cancellationToken.IsCancellationRequested)
        {
            throw new MemberCallException(
                $"{member.Member} could not {what}: {exception.Status.Detail} ({exception.StatusCode})", exception);
        }
    }

    private CallOptions Within(TimeSpan limit, string? token, CancellationToken cancellationToken)
    {
        global::Grpc.Core.Metadata? headers = TraceHeaders();
        if (token is not null)
            (headers ??= []).Add("token", token);
        return new CallOptions(headers, clock.GetUtcNow().UtcDateTime + limit, cancellationToken);
    }

    // Propagates W3C Trace Context, so that the member's spans appear in the reconcile's trace.
    private static global::Grpc.Core.Metadata? TraceHeaders() =>
        Activity.Current is { IsAllDataRequested: true, Id: { } span } ? new() { { "traceparent", span } } : null;
}
