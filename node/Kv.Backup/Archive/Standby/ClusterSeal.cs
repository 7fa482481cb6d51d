using Etcdserverpb;
using Grpc.Core;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>Seals a cluster that runs without the operator, or lifts its seal; see <see cref="Seals"/>.</summary>
public static class ClusterSeal
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(15);

    /// <returns>The cluster's revision.</returns>
    public static async Task<long> SetAsync(ClusterAccess access, string id, bool isSealed, CancellationToken token)
    {
        using MemberSession session = (await MemberSession.OpenAsync(access, token)).Session;
        try
        {
            var request = new MemberListRequest { Linearizable = true };
            MemberListResponse list = await session.CallAsync(
                call => new Cluster.ClusterClient(session.Channel).MemberListAsync(request, call), Limit, token);
            foreach (Member member in list.Members.Where(each => isSealed || each.ID == list.Header.MemberId))
                await RequireSealableAsync(access, member, token);
            var maintenance = new Maintenance.MaintenanceClient(session.Channel);
            AlarmResponse done = await session.CallAsync(
                call => maintenance.AlarmAsync(Seals.Request(id, isSealed), Marked(call)), Limit, token);
            if (isSealed)
                return done.Header.Revision;
            AlarmResponse left = await session.CallAsync(call => maintenance.AlarmAsync(new(), call), Limit, token);
            return left.Alarms.Select(Seals.IdOf).Max(StringComparer.Ordinal) is { } other
                ? throw new CommandFailedException($"the cluster stays sealed: its seal is {other}, not {id}")
                : done.Header.Revision;
        }
        catch (RpcException fault) when (!token.IsCancellationRequested)
        {
            throw new CommandFailedException(session.Describe(fault));
        }
    }

    private static async Task RequireSealableAsync(ClusterAccess access, Member member, CancellationToken token)
    {
        string cause = "it does not answer at its client URLs";
        foreach (Uri url in member.ClientURLs.Where(each => each.StartsWith("http", StringComparison.Ordinal))
            .Select(each => new Uri(each)))
        {
            using var session = new MemberSession(url, access);
            var maintenance = new Maintenance.MaintenanceClient(session.Channel);
            AsyncUnaryCall<StatusResponse>? sent = null;
            try
            {
                StatusResponse status =
                    await session.CallAsync(call => sent = maintenance.StatusAsync(new(), Marked(call)), Limit, token);
                if (status.Header.MemberId != member.ID)
                    continue;
                if ((await sent!.ResponseHeadersAsync).Get(Seals.Header) is not null)
                    return;
                cause = "it is etcd, or a release before 10.4.0";
            }
            catch (RpcException fault) when (!token.IsCancellationRequested)
            {
                cause = session.Describe(fault);
            }
        }

        throw new CommandFailedException($"the member {member.Name} ({member.ID:x}) cannot be sealed: {cause}");
    }

    private static CallOptions Marked(CallOptions call) =>
        call.WithHeaders([.. call.Headers ?? [], new(Seals.Header, "?")]);
}
