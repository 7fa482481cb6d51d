using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;
using Kvoperator;

namespace Kv.Backup;

/// <summary>Checks that a running cluster still has the history with which its archive ends. After a quorum recovery or
/// a loss of its data, it uses the same revisions for other writes.</summary>
public static class LiveHistory
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <exception cref="CommandFailedException">It has another history.</exception>
    public static async Task RequireAsync(
        ClusterAccess access, TimelineWindow window, CancellationToken cancellationToken)
    {
        (MemberSession session, ResponseHeader header) = await MemberSession.OpenAsync(access, cancellationToken);
        using (session)
        {
            if (header.Revision >= window.Until.Revision
                && !await HasDivergedAsync(session, header.ClusterId, window.End, cancellationToken))
            {
                return;
            }
        }

        throw new CommandFailedException(
            $"the cluster's log does not continue timeline {window.Timeline.Number}, as after a quorum recovery or a "
            + "loss of its data; wait for the archiver to begin the next one, or name the timeline that is meant");
    }

    private static async Task<bool> HasDivergedAsync(
        MemberSession session, ulong clusterId, LogEnd end, CancellationToken cancellationToken)
    {
        var request = new FollowRequest { ClusterId = clusterId, Index = end.Anchor.Index };
        using AsyncServerStreamingCall<LogBatch> call = new LogFeed.LogFeedClient(session.Channel)
            .Follow(request, session.Headers, TimeProvider.System.GetUtcNow().UtcDateTime + Limit, cancellationToken);
        await using var follower =
            new LogFollower(_ => call.ResponseStream.ReadAllAsync(cancellationToken), 0, end, cancellationToken);
        try
        {
            return await follower.CheckAsync() == Continuity.Diverged;
        }
        catch (RpcException) when (!cancellationToken.IsCancellationRequested)
        {
            return false; // A user without the root role has only the revisions to go by.
        }
    }
}
