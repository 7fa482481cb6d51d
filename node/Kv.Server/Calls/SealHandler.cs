using Etcdserverpb;
using Grpc.Core;
using Kv.Server.Consensus;
using Kv.Store;
using static Etcdserverpb.AlarmRequest.Types;

namespace Kv.Server.Calls;

/// <summary>Sets and lifts the two alarms of a seal; see <see cref="Seals"/>. Both requests can be repeated.</summary>
internal sealed class SealHandler(AlarmStore alarms, RequestProposer log)
{
    /// <returns>Null if the request does not change a seal.</returns>
    public async Task<Applied<AlarmResponse>?> TryChangeAsync(
        AlarmRequest request, Caller caller, ServerCallContext call)
    {
        var named = new AlarmMember { MemberID = request.MemberID, Alarm = request.Alarm };
        if (request.Action == AlarmAction.Get || !alarms.IsOfSeal(named))
            return null;

        // Scripts run "alarm disarm" after each defragmentation. That must not make two sites accept writes.
        if (Seals.IdOf(named) is not { } id || call.RequestHeaders.Get(Seals.Header) is null)
        {
            throw Refusal(
                $"this alarm belongs to the seal {alarms.Seal} of a switchover; call the switchover off instead. On a "
                + "restored copy, run 'kv-node archive seal --lift'");
        }

        AlarmMember[] raised = [.. (await ProposeAsync(new AlarmRequest())).Response.Alarms];
        var guard = new AlarmRequest(request) { MemberID = 0 };
        if (request.Action == AlarmAction.Deactivate)
        {
            if (raised.Select(Seals.IdOf).OfType<string>().SequenceEqual([id]))
                await ProposeAsync(guard);
            return await ProposeAsync(request);
        }

        if (raised.Length > 0 && !raised.Contains(named))
        {
            throw Refusal(alarms.Seal is { } other
                ? $"the cluster already has the seal {other}"
                : $"the cluster has the alarm {alarms.NameOf(raised[0])}");
        }

        await ProposeAsync(request);
        Applied<AlarmResponse> guarded = await ProposeAsync(guard);
        if (alarms.Seal is not null)
            return guarded;
        await ProposeAsync(new AlarmRequest(guard) { Action = AlarmAction.Deactivate });
        throw Refusal("the seal was lifted meanwhile");

        Task<Applied<AlarmResponse>> ProposeAsync(AlarmRequest each) =>
            log.ProposeAsync<AlarmResponse>(new InternalRaftRequest { Alarm = each }, caller);
    }

    private static RpcException Refusal(string text) => new(new Status(StatusCode.FailedPrecondition, text));
}
