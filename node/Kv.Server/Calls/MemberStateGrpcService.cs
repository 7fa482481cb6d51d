using Grpc.Core;
using Kv.Raft;
using Kv.Server.Tokens;
using Kv.Store;
using Kvoperator;

namespace Kv.Server.Calls;

/// <summary>Tells the operator this member's state, and learns from it whether the member should lead.</summary>
internal sealed class MemberStateGrpcService(MemberDescriber member, LeaderRank rank, Authorizer authorizer)
    : MemberState.MemberStateBase
{
    public override Task<MemberDescription> Describe(DescribeRequest request, ServerCallContext context)
    {
        Caller caller = authorizer.RequireUserWithoutQuorum(context);
        return Task.FromResult(member.Describe(authorizer.IsRoot(caller)));
    }

    public override async Task<SetPreferredResponse> SetPreferred(
        SetPreferredRequest request, ServerCallContext context)
    {
        await authorizer.RequireRootAsync(context);
        rank.IsPreferred = request.IsPreferred;
        return new SetPreferredResponse();
    }
}
