using Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Kv.Client;
using Kv.Ctl.Options;
using Kv.Ctl.Parsing;
using Kv.Ctl.Terminals;
using Kv.Primitives;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Ctl.Connections;

/// <param name="IsRepeatable">Whether the call may be sent again although the server may have executed it.</param>
/// <param name="TimeLimit">For all attempts together; null for no limit.</param>
/// <param name="RequiresLeader">Whether the call fails if its member has no leader.</param>
internal readonly record struct CallPolicy(bool IsRepeatable, TimeSpan? TimeLimit, bool RequiresLeader = false);

/// <summary>Sends requests to a cluster, with login, timeouts and failover. A write is retried only if the server
/// cannot have executed it.</summary>
internal sealed class ClusterClient(ClientSettings settings, Terminal terminal) : IDisposable
{
    private const string OldAuthRevision = "revision of auth store is old";

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan TimerMax = TimeSpan.FromMilliseconds(int.MaxValue);

    private readonly MemberPicker _picker = new(settings);

    // Null until the first login, and empty if no token is needed.
    private string? _token = settings.Login is null ? settings.Token : null;

    public static Version Version { get; } = Version.Parse(ProductText.ServerVersion);

    public TimeSpan CommandTimeout => settings.Flags.Duration(GlobalFlags.CommandTimeout);

    /// <summary>Sends a read, or another request that is harmless to repeat.</summary>
    public Task<TResponse> ReadAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        CallAsync(rpc, request, new(IsRepeatable: true, CommandTimeout), terminal.Interrupted);

    public Task<TResponse> WriteAsync<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        CallAsync(rpc, request, new(IsRepeatable: false, CommandTimeout), terminal.Interrupted);

    /// <summary>Reads keys for a long-running command, which must outlast any outage.</summary>
    public Task<RangeResponse> GetEventuallyAsync(RangeRequest request, CancellationToken cancellationToken) =>
        CallAsync(Rpc.Range, request, new(IsRepeatable: true, TimeLimit: null), cancellationToken);

    public Task<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, CallPolicy policy, CancellationToken cancellationToken)
        where TRequest : class, IMessage
        where TResponse : class, IMessage, new() =>
        RunAsync((member, options) => member.CallAsync(rpc, request, options), policy, cancellationToken);

    /// <summary>Runs <paramref name="attempt"/>, which may use a stream, until it succeeds or may not be retried.
    /// </summary>
    public async Task<T> RunAsync<T>(
        Func<MemberConnection, CallOptions, Task<T>> attempt, CallPolicy policy, CancellationToken cancellationToken)
    {
        if (_token is null)
        {
            TimeSpan limit = settings.Flags.Duration(GlobalFlags.DialTimeout);
            try
            {
                await RetryAsync(
                    LogInAsync, new(IsRepeatable: true, limit > TimeSpan.Zero ? limit : null), cancellationToken);
            }
            catch (RequestException failure)
            {
                throw new CommandException(ExitCode.BadConnection, failure.Message);
            }
        }

        return await RetryAsync(attempt, policy, cancellationToken);
    }

    /// <summary>Returns whether the server refused an outdated identity, which a retry renews. A certificate is checked
    /// again with each request, but a token from <c>--auth-jwt-token</c> stays outdated.</summary>
    public bool IsIdentityStale(string error) =>
        NeedsLogin(error) || (_token is "" && error.EndsWith(OldAuthRevision, StringComparison.Ordinal));

    public void Dispose() => _picker.Dispose();

    private bool NeedsLogin(string error) => settings.Login is not null && error.Split("etcdserver: ")[^1] is
        "invalid auth token" or OldAuthRevision or "user name is empty";

    private async Task<T> RetryAsync<T>(
        Func<MemberConnection, CallOptions, Task<T>> attempt, CallPolicy policy, CancellationToken cancellationToken)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var options = new CallOptions(cancellationToken: limit.Token);
        if (policy.TimeLimit is { } time && time < TimerMax)
        {
            limit.CancelAfter(time > TimeSpan.Zero ? time : TimeSpan.Zero);
            options = options.WithDeadline(TimeProvider.System.GetUtcNow().UtcDateTime + time);
        }

        string lastError = "";
        try
        {
            while (true)
            {
                MemberConnection member = await _picker.PickAsync(limit.Token);
                try
                {
                    if (NeedsLogin(lastError))
                        await LogInAsync(member, options);
                    return await attempt(member, options.WithHeaders(CreateHeaders(policy)));
                }
                catch (RpcException) when (!member.HasResponded && !limit.IsCancellationRequested)
                {
                    // Nothing was sent. The picker finds out why, and waits until the member responds.
                    _picker.OnFailed(member);
                    continue;
                }
                catch (RpcException failure) when (!limit.IsCancellationRequested)
                {
                    OnFailed(member, failure.Status, policy);
                    lastError = failure.Status.Detail;
                }

                await Task.Delay(RetryDelay, limit.Token);
            }
        }
        catch (Exception failure) when (failure is RpcException or OperationCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            string[] causes = [_picker.ConnectionErrors, lastError, RequestException.TimedOut];
            throw Report(new Status(StatusCode.DeadlineExceeded, causes.First(cause => cause.Length > 0)));
        }
    }

    /// <summary>When etcd with TLS stops, it ends its streams without a status.</summary>
    internal static bool IsDown(Status status) => status
        is { StatusCode: StatusCode.Unavailable or StatusCode.Cancelled }
        or { DebugException: IOException or HttpRequestException }
        or { Detail: "server closed the stream without sending trailers" };

    /// <summary>Returns if the call should be retried, and throws otherwise.</summary>
    private void OnFailed(MemberConnection member, Status status, CallPolicy policy)
    {
        if (IsIdentityStale(status.Detail))
            return;
        bool isLearner = status.Detail == "etcdserver: rpc not supported for learner";
        bool isDown = IsDown(status);
        bool wasNotSent = status.DebugException is HttpRequestException
        {
            HttpRequestError: HttpRequestError.ConnectionError or HttpRequestError.SecureConnectionError
                or HttpRequestError.NameResolutionError,
        };
        bool mayRetry = isLearner ? settings.Endpoints.Count > 1 : wasNotSent || (isDown && policy.IsRepeatable);
        if (isDown || isLearner)
            _picker.OnFailed(member);
        if (!mayRetry || (policy.RequiresLeader && status.Detail == RequestException.NoLeader))
            throw Report(status);
        if (settings.Flags.IsOn(GlobalFlags.Debug))
            Log("debug", "retrying request", member.Endpoint, status);
    }

    private async Task<string> LogInAsync(MemberConnection member, CallOptions options) =>
        _token = await Logins.TokenAsync(member.CallAsync(Rpc.Authenticate, settings.Login!, options)) ?? "";

    private Metadata CreateHeaders(CallPolicy policy)
    {
        var headers = new Metadata { { "client-api-version", Version.ToString(2) } };
        if (_token is { Length: > 0 } token)
            headers.Add("token", token);
        if (policy.RequiresLeader)
            headers.Add("hasleader", "true");
        return headers;
    }

    private RequestException Report(Status status)
    {
        Log("warn", "request failed", string.Join(',', settings.Endpoints), status);
        return new RequestException(status);
    }

    private void Log(string level, string message, string target, Status status) => terminal.Log(
        level, message, json => json.Add("target", target).Add("error", RequestException.InFull(status)));
}
