using Kv.Grpc;
using Kv.Replication;
using Kv.Store;

namespace Kv.Server.Tokens;

/// <summary>Delays a call until this member has applied the entry that issued its simple token, or has reached the auth
/// revision of its JWT. The client may have obtained the token from a member that is further ahead. If the wait times
/// out or the token is from another history, the call fails with the usual invalid-token error.</summary>
internal sealed class TokenApplyWaiter(
    AuthStore auth, IUserTokens tokens, ReplicaView view, Authorizer authorizer, TimeProvider time, TimeSpan timeout)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(2);

    /// <summary>Returns a task that the call must await first, or null if it can start now.</summary>
    public Task? Hold(GrpcCall call)
    {
        if (!auth.IsEnabled || Authorizer.TokenOf(call) is not { } token)
            return null;
        ulong entry = tokens.EntryOf(token);
        if (entry > 0)
            return entry > view.Applied ? UntilAppliedAsync(entry, call.CancellationToken) : null;
        tokens.Find(token, auth, out Caller caller); // the caller of a refused token has revision 0
        bool isAhead = caller.AuthRevision > auth.Revision;
        if (!isAhead || Authorizer.MustWorkWithoutQuorum(call))
            return null;
        return authorizer.TryCatchUpAsync().WaitAsync(call.CancellationToken);
    }

    private async Task UntilAppliedAsync(ulong entry, CancellationToken cancellationToken)
    {
        long start = time.GetTimestamp();
        using var timer = new PeriodicTimer(PollInterval, time);
        while (view.Applied < entry && time.GetElapsedTime(start) < timeout)
            await timer.WaitForNextTickAsync(cancellationToken);
    }
}
