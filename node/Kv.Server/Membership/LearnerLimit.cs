using Kv.Peers.Outbound;
using Kv.Server.Logging;
using Kv.Store;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Membership;

/// <summary>Enforces <c>--max-learners</c> before a learner is proposed. The limit is then stored in the entry, because
/// flags may differ between members (<see cref="MembershipRules"/>).
/// <para>etcd members ignore the stored limit and use their own flag, which defaults to 1, so they could reject a
/// learner that other members accept. A second learner is therefore proposed only if every started member is known to
/// use the stored limit.</para></summary>
internal sealed class LearnerLimit(int max, ulong self, MembershipStore members, PeerClient peers, ILogger log)
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    /// <summary>Encodes the context of the entry that adds the learner. Throws with etcd's status if there are too many
    /// learners.</summary>
    public async Task<byte[]> EncodeAsync(ClusterMember learner)
    {
        int learners = members.Members.Count(static member => member.IsLearner);
        if (learners >= max)
            throw GrpcErrors.ToException(KvError.TooManyLearners);
        if (learners == 0)
            return MemberJson.Encode(learner);
        foreach (ClusterMember member in members.Members.Where(member => member.IsStarted && member.Id != self))
        {
            if (await ReadsLimitAsync(member))
                continue;
            Log.RefusedLearner(log, MemberIds.ToText(member.Id), member.Name);
            throw GrpcErrors.ToException(KvError.TooManyLearners);
        }

        return MemberJson.EncodeLearner(learner, max);
    }

    private async Task<bool> ReadsLimitAsync(ClusterMember member) => await PeerClient.TryEachUrlAsync<bool>(
        member.PeerUrls,
        RequestTimeout,
        async (url, cancellationToken) => await peers.ReadsLearnerLimitAsync(url, cancellationToken),
        CancellationToken.None) ?? false;
}
