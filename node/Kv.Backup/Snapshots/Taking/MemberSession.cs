using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>A connection to one member for many calls. It keeps its token, because each login costs the cluster a
/// password check and a log entry. Thread-safe.</summary>
public sealed class MemberSession(Uri endpoint, ClusterAccess access) : IDisposable
{
    private static readonly TimeSpan RetryPause = TimeSpan.FromSeconds(1);

    private volatile global::Grpc.Core.Metadata? _headers;

    public Uri Endpoint => endpoint;

    internal ClientChannel Channel { get; } = access.Connect(endpoint);

    internal global::Grpc.Core.Metadata? Headers => _headers;

    /// <summary>Connects to the first endpoint that has a quorum. An unavailable one is tried again, because a member
    /// may be restarting, and a Service then leads to another.</summary>
    /// <param name="ask">Makes further calls, which are repeated in the same way.</param>
    /// <exception cref="CommandFailedException">There is none, or it belongs to another cluster.</exception>
    public static async Task<(MemberSession Session, ResponseHeader Header)> OpenAsync(
        ClusterAccess access, CancellationToken cancellationToken, Func<MemberSession, Task>? ask = null)
    {
        List<string> faults = [];
        var waiting = new Queue<(Uri, int)>(access.Endpoints.Select(each => (each, 0)));
        while (waiting.Count > 0)
        {
            (Uri endpoint, int attempt) = waiting.Dequeue();
            await Task.Delay(RetryPause * attempt / access.Endpoints.Count, cancellationToken);
            var session = new MemberSession(endpoint, access);
            try
            {
                var request = new RangeRequest { Key = Google.Protobuf.ByteString.CopyFrom(0), CountOnly = true };
                ResponseHeader header = (await session.CallAsync(
                    call => new KV.KVClient(session.Channel).RangeAsync(request, call),
                    access.AnswerTimeouts[attempt],
                    cancellationToken)).Header;
                if (access.ClusterId == 0 || header.ClusterId == access.ClusterId)
                {
                    await (ask?.Invoke(session) ?? Task.CompletedTask);
                    return (session, header);
                }

                faults.Add($"{endpoint} belongs to the cluster {header.ClusterId:x}, not to {access.ClusterId:x}");
            }
            catch (RpcException fault) when (!cancellationToken.IsCancellationRequested)
            {
                bool mayPass = ClusterAccess.IsTimeout(fault) || fault.StatusCode == StatusCode.Unavailable;
                if (mayPass && attempt + 1 < access.AnswerTimeouts.Length)
                    waiting.Enqueue((endpoint, attempt + 1));
                else if (access.ExplainConnection(fault, endpoint) is { } cause)
                    faults.Add($"{endpoint}: {cause}");
                else
                    faults.Add(session.Describe(fault));
            }

            session.Dispose();
        }

        throw new CommandFailedException($"no member can be used: {string.Join("; ", faults)}");
    }

    public void Dispose() => Channel.Dispose();

    public string Describe(RpcException fault) => fault.StatusCode switch
    {
        _ when Logins.IsDenied(fault) => UserLogin.Denial(endpoint, fault, "the archive").Message,
        StatusCode.Unimplemented => $"{endpoint} is etcd, or a kv-node release that cannot be archived",
        _ when ExplainStart(fault) is { } cause => $"{endpoint}: {cause}",
        _ => $"{endpoint}: {fault.Status.Detail} ({fault.StatusCode})",
    };

    /// <summary>Makes a call, after a login if one is due. If the token lapses in between, it tries again.</summary>
    internal Task<T> CallAsync<T>(
        Func<CallOptions, AsyncUnaryCall<T>> call, TimeSpan limit, CancellationToken cancellationToken) =>
        CallAsync(options => call(options).ResponseAsync, limit, cancellationToken);

    internal async Task<T> CallAsync<T>(
        Func<CallOptions, Task<T>> call, TimeSpan limit, CancellationToken cancellationToken)
    {
        WorkWatch.Note(WorkUnit.Request);
        CallOptions Options() => new(_headers, TimeProvider.System.GetUtcNow().UtcDateTime + limit, cancellationToken);
        if (access.Login is not null &&
            await LoginCheck.AskAsync(Channel.CreateCallInvoker(), Options()) is { Answer: LoginCheck.Due })
        {
            _headers = await UserLogin.HeadersAsync(access.Login, Channel, limit, cancellationToken);
        }

        try
        {
            return await call(Options());
        }
        catch (RpcException refused) when (access.Login is not null && Logins.IsRefused(refused))
        {
            return await Logins.RetryIfStaleAsync(async () =>
            {
                _headers = await UserLogin.HeadersAsync(access.Login, Channel, limit, cancellationToken);
                return await call(Options());
            });
        }
    }

    // A call that breaks later has another exception, and its connection was accepted.
    private string? ExplainStart(RpcException fault) =>
        fault.Status.DebugException is HttpRequestException ? access.ExplainConnection(fault, endpoint) : null;
}
