using Grpc.Core;
using Kv.Peers;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Consensus;
using Kv.Server.Leaders;
using Kv.Server.Metrics;
using Kv.Store;

namespace Kv.Server.Membership;

/// <summary>Proposes membership changes. Checks that depend on local state (flags, connections, learner progress) run
/// here, before the proposal. Every member then applies a committed change in the same way
/// (<see cref="MembershipRules"/>).</summary>
internal sealed class Reconfiguration(
    ulong self,
    MembershipStore members,
    ConfChangeProposer changes,
    Inbox inbox,
    INetwork network,
    LeaderForwarder leader,
    bool isStrict,
    LearnerLimit learners,
    RoleMetrics metrics)
{
    private const int Missing = 404;
    private const int Unfit = 412;
    private const int Failed = 500;

    // A learner is in sync once it has replicated this fraction of the leader's entries.
    private const double ReadyShare = 0.9;

    // How long peer connections must have been up for the cluster to count as healthy.
    private static readonly TimeSpan Health = TimeSpan.FromSeconds(5);

    /// <summary>Whether a learner has the voters' data. Set before the first request.</summary>
    public Func<ulong, Task<bool>> IsVerified { get; set; } = _ => Task.FromResult(false);

    /// <summary>Adds a member that has not started yet. Throws with etcd's status if the change is not allowed.
    /// </summary>
    public async Task AddAsync(ClusterMember added)
    {
        MemberChange change = added.IsLearner ? MemberChange.AddLearner : MemberChange.AddVoter;
        byte[] json = MemberJson.Encode(added);
        if (isStrict)
        {
            bool isStarted = added.IsLearner || QuorumRules.AllowAdding(members.Members);
            Require(isStarted, KvError.MemberNotEnoughStarted);
            ClusterMember[] voters = [.. Voters()];
            Require(QuorumRules.AllowGrowing(voters.Length, voters.Count(IsConnected)), KvError.Unhealthy);
        }

        if (members.Check(change, added.Id, json) is var error and not KvError.TooManyLearners)
            GrpcErrors.ThrowIfRefused(error); // the limit is checked next, with this member's flag
        if (added.IsLearner)
            json = await learners.EncodeAsync(added);
        await changes.ProposeAsync(change, added.Id, json);
    }

    public async Task RemoveAsync(ulong id)
    {
        GrpcErrors.ThrowIfRefused(members.Check(MemberChange.Remove, id, default));
        bool isVoter = members.Find(id) is { IsLearner: false };
        Require(!isVoter || Voters().Count() > 1, KvError.MemberNotEnoughStarted);
        if (isStrict && isVoter)
            CheckLoss(id);
        await changes.ProposeAsync(MemberChange.Remove, id, default);
    }

    /// <summary>Changes a member's peer URLs.</summary>
    public async Task UpdateAsync(ulong id, IReadOnlyList<string> peerUrls)
    {
        var updated = new ClusterMember(
            id, peerUrls, members.Find(id)?.IsLearner ?? false, Name: "", ClientUrls: []);
        byte[] json = MemberJson.Encode(updated);
        GrpcErrors.ThrowIfRefused(members.Check(MemberChange.Update, id, json));
        await changes.ProposeAsync(MemberChange.Update, id, json);
    }

    /// <summary>Promotes a learner. This runs on the leader, because only the leader knows whether the learner is in
    /// sync.</summary>
    /// <param name="token">The client's auth token, forwarded for the leader to check.</param>
    public async Task PromoteAsync(ulong id, string token, ServerCallContext call)
    {
        Answered answered = await leader.AskAsync<Answered>(
            async () => Final(await PromoteHereAsync(id)),
            async (url, cancellationToken) => Final(await leader.Peers.PromoteAsync(url, id, token, cancellationToken)),
            call);
        if (answered.Answer.IsRefused)
            throw ToException(answered.Answer);
    }

    /// <summary>Promotes a learner if this member is the leader. Errors are returned in the peer protocol's format.
    /// </summary>
    public async Task<PeerResult<IReadOnlyList<ClusterMember>>> PromoteHereAsync(ulong id)
    {
        KvError error = await TryPromoteAsync(id);
        PeerResult<IReadOnlyList<ClusterMember>> answer =
            error == KvError.None ? PeerResult.Of(members.Members) : ToRefusal(error);
        if (error == KvError.None)
            metrics.Promotions.Increment();
        else if (error != KvError.NotLeader)
            metrics.PromotionFailures.With(answer.Error).Increment();
        return answer;
    }

    private async Task<KvError> TryPromoteAsync(ulong id)
    {
        KvError error = members.Check(MemberChange.AddVoter, id, MemberJson.EncodePromotion(id));
        if (error == KvError.None)
            error = await CheckReadyAsync(id);
        if (error == KvError.None && isStrict && !QuorumRules.AllowPromoting(members.Members))
            error = KvError.MemberNotEnoughStarted;
        if (error == KvError.None)
            error = await changes.TryProposeAsync(MemberChange.AddVoter, id, MemberJson.EncodePromotion(id));
        return error;
    }

    private async Task<KvError> CheckReadyAsync(ulong id)
    {
        var query = new StatusQuery();
        inbox.Post(ReplicaEvent.Ask(query));
        RaftStatus status = await query.Done;
        if (status.Peers.Count == 0)
            return KvError.NotLeader;
        Raft.PeerStatus? learner = status.Peers.FirstOrDefault(peer => peer.Id.Value == id);
        return learner is not null && learner.Match >= status.LastEntry.Index * ReadyShare && await IsVerified(id)
            ? KvError.None
            : KvError.LearnerNotReady;
    }

    private void CheckLoss(ulong id)
    {
        Require(QuorumRules.AllowRemoving(members.Members, id), KvError.MemberNotEnoughStarted);

        // Removing a member that is down cannot break the current quorum.
        if (id != self && !network.IsConnected(new NodeId(id), TimeSpan.Zero))
            return;
        ClusterMember[] voters = [.. Voters()];
        Require(QuorumRules.AllowLosing(voters.Length, voters.Count(IsConnected)), KvError.Unhealthy);
    }

    private IEnumerable<ClusterMember> Voters() => members.Members.Where(member => !member.IsLearner);

    private bool IsConnected(ClusterMember member) =>
        member.Id == self || network.IsConnected(new NodeId(member.Id), Health);

    private static void Require(bool holds, KvError otherwise)
    {
        if (!holds)
            throw GrpcErrors.ToException(otherwise);
    }

    // Maps "not leader" to null, so that the request is retried on the next leader.
    private static Answered? Final(PeerResult<IReadOnlyList<ClusterMember>> answer) =>
        answer.Error == KvErrorTable.Text(KvError.NotLeader) ? null : new Answered(answer);

    private static PeerResult<IReadOnlyList<ClusterMember>> ToRefusal(KvError error)
    {
        (int status, string text) = error switch
        {
            KvError.MemberNotFound => (Missing, "membership: ID not found"),
            KvError.MemberNotLearner => (Unfit, "membership: can only promote a learner member"),
            KvError.LearnerNotReady => (Unfit, KvErrorTable.Text(error)),
            _ => (Failed, KvErrorTable.Text(error)),
        };
        return PeerResult.Refuse<IReadOnlyList<ClusterMember>>(status, text);
    }

    private static RpcException ToException(PeerResult<IReadOnlyList<ClusterMember>> answer)
    {
        KvError error = answer.Status switch
        {
            Missing => KvError.MemberNotFound,
            Unfit when answer.Error == KvErrorTable.Text(KvError.LearnerNotReady) => KvError.LearnerNotReady,
            Unfit => KvError.MemberNotLearner,
            _ => KvErrorTable.Find(answer.Error),
        };
        return GrpcErrors.ToException(error);
    }

    private sealed record Answered(PeerResult<IReadOnlyList<ClusterMember>> Answer);
}
