using Etcdserverpb;
using Grpc.Core;

namespace Kv.Ctl.Connections;

/// <summary>One watch. After a lost connection it resumes at the first revision that it has not delivered, so no
/// event is lost or repeated.</summary>
internal sealed class Watcher(ClusterClient client, WatchCreateRequest request)
{
    private readonly TaskCompletionSource _created = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private IClientStreamWriter<WatchRequest>? _requests;

    public bool RequiresLeader { get; init; }

    public Task Created => _created.Task;

    /// <summary>Explains why the server cancelled a watch.</summary>
    public static string ReasonOf(WatchResponse response) =>
        response.CompactRevision != 0 ? RequestException.Compacted : response.CancelReason;

    /// <summary>Delivers responses until <paramref name="deliver"/> returns false or the server cancels the watch.
    /// Returns the last response.</summary>
    public Task<WatchResponse> RunAsync(Func<WatchResponse, Task<bool>> deliver, CancellationToken cancellationToken) =>
        client.RunAsync(
            (member, call) => FollowAsync(member, call, deliver),
            new(IsRepeatable: true, TimeLimit: null, RequiresLeader),
            cancellationToken);

    public Task RequestProgressAsync() =>
        _requests?.SendAsync(new WatchRequest { ProgressRequest = new() }) ?? Task.CompletedTask;

    private async Task<WatchResponse> FollowAsync(
        MemberConnection member, CallOptions options, Func<WatchResponse, Task<bool>> deliver)
    {
        using var call = member.OpenDuplex(Rpc.Watch, options);
        await call.RequestStream.SendAsync(new WatchRequest { CreateRequest = request });
        _requests = call.RequestStream;
        while (true)
        {
            WatchResponse response = await call.ResponseStream.ReceiveAsync();
            if (client.IsIdentityStale(response.CancelReason))
                throw new RpcException(new Status(StatusCode.Unauthenticated, response.CancelReason));
            if (response.Canceled)
                return response;

            // The confirmation carries the current revision, although older events may still follow.
            if (!response.Created || request.StartRevision == 0)
            {
                long seen = response.Events is [.., var last] ? last.Kv.ModRevision : response.Header.Revision;
                request.StartRevision = Math.Max(request.StartRevision, seen + 1);
            }

            if (response.Created)
                _created.TrySetResult();
            else if (!await deliver(response))
                return response;
        }
    }
}
