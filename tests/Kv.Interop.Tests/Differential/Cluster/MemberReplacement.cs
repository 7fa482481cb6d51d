using Etcdserverpb;
using Grpc.Core;
using Kv.Interop.Tests.Processes;

namespace Kv.Interop.Tests.Differential;

/// <summary>Removes a member and adds another. Each change is repeated until it succeeds, or until an error shows
/// that an earlier attempt has succeeded.</summary>
internal sealed class MemberReplacement(Members members)
{
    public async Task RemoveAsync(Server member)
    {
        ulong id = await FindIdAsync(member, askedMember: member);
        await member.KillAsync();
        member.DeleteData();
        members.Remove(member);
        await members.CatchUpAsync();
        await members.All[0].RepeatAsync(
            new MemberRemoveRequest { ID = id }, answer => answer.Succeeded || answer.Code == StatusCode.NotFound);
    }

    /// <summary>Adds a learner, starts it, and promotes it once it has caught up.</summary>
    public async Task AddAsync(NodeProgram program)
    {
        Server voter = members.All[0];
        Server learner = members.Add(program);
        members.Absent = learner;
        await voter.RepeatAsync(
            new MemberAddRequest { IsLearner = true, PeerURLs = { learner.Settings.PeerUrl } },
            answer => answer.Succeeded || answer.Detail == "etcdserver: Peer URLs already exists");
        ulong id = await FindIdAsync(learner, voter);

        // A joining etcd exits if the member that it asks has not applied the addition.
        await members.CatchUpAsync();
        string initial = members.DescribeAsInitialCluster();
        learner.Settings = learner.Settings with { InitialCluster = initial, IsJoining = true };
        learner.Launch();
        await learner.AskAsync<StatusResponse>(new StatusRequest());
        await voter.RepeatAsync(
            new MemberPromoteRequest { ID = id },
            answer => answer.Succeeded || answer.Detail == "etcdserver: can only promote a learner member");
    }

    private static async Task<ulong> FindIdAsync(Server member, Server askedMember)
    {
        var request = new MemberListRequest { Linearizable = true };
        MemberListResponse list = await askedMember.AskAsync<MemberListResponse>(request);
        return list.Members.Single(each => each.PeerURLs.Contains(member.Settings.PeerUrl)).ID;
    }
}
