using Kv.Grpc;
using Kv.Server.Audit;
using Kv.Server.Tokens;
using Kv.Store;
using Kv.Store.Watching;
using Microsoft.Extensions.Primitives;

namespace Kv.Server.Calls;

/// <summary>Checks the rights of one Watch call: for each new watcher, and again after each change of users or roles.
/// </summary>
internal sealed class WatchRights(Authorizer authorizer, GrpcCall call, TimeProvider time) : IWatchRights
{
    /// <summary>How long a watcher waits, without events, for a lost permission to be granted again. Scripts replace a
    /// permission by revoking and granting it, and many libraries cannot resume a watch that has ended.</summary>
    public static readonly TimeSpan RegrantWait = TimeSpan.FromSeconds(5);

    private readonly CallLogin _login = authorizer.LoginOf(call);

    // The header is kept, because the hub may ask after the call's object has begun to serve another call.
    private readonly string _userAgent =
        call.TryGetHeader("user-agent", out StringValues agent) ? agent.ToString() : "";

    public AuditLog? Audit { get; init; }

    public WatchLibrary Library => WatchLibrary.Of(_userAgent);

    /// <summary>Checks the range that is actually watched, and not the range as written in the request, because the
    /// permission for one key must not give access to all keys after it (GHSA-xg4h-6gfc-h4m8).</summary>
    public KvError Check(WatchRange range) => authorizer.CheckRead(_login, range.Key, range.RangeEnd);

    public void AwaitLastCheck(KvError denial, Action then) => _ = AwaitLastCheckAsync(denial, then);

    public bool EndsStream(bool areAll) => areAll ? !Library.HidesStreamEnd : Library.HidesCancellation;

    public string Describe(KvError denial) =>
        $"rpc error: code = {GrpcErrors.ToStatus(denial).StatusCode} desc = {KvErrorTable.Text(denial)}";

    /// <returns>Why the caller may not create a watcher for the range; None if it may.</returns>
    public async ValueTask<KvError> CheckNewAsync(WatchRange range, CancellationToken cancellationToken)
    {
        KvError error = CheckNew(range);
        if (Authorizer.IsDenial(error))
        {
            await authorizer.TryCatchUpAsync();
            error = CheckNew(range);
        }

        cancellationToken.ThrowIfCancellationRequested();
        Audit?.OnWatch(call, new KeyRange(range.Key, range.RangeEnd), GrpcErrors.ToStatus(error));
        return error;
    }

    // As in etcd, a new watcher needs a token that has not expired. But unlike there, a stale JWT is enough, because
    // libraries resume their watchers with the token that they have, and some do not report a refusal.
    private KvError CheckNew(WatchRange range)
    {
        KvError error = authorizer.Identify(call, out _);
        return error == KvError.None ? Check(range) : error;
    }

    private async Task AwaitLastCheckAsync(KvError denial, Action then)
    {
        // A lost password does not return, and its client should log in again at once.
        TimeSpan wait = Authorizer.IsDenial(denial) ? RegrantWait : TimeSpan.Zero;

        // The hub's thread must not wait for room in the replica's inbox, so the rest runs on another thread.
        await Task.Delay(wait, time).ConfigureAwait(ConfigureAwaitOptions.ForceYielding);
        await authorizer.TryCatchUpAsync();
        then();
    }
}
