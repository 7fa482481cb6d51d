using Grpc.Core;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Members;
using Kv.Operator.Members.EarlierReleases;
using Kvoperator;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Tells each member whether it runs in a preferred zone, which is known only once its pod has a node. The
/// members move the leadership themselves, so the operator never works against them.</summary>
internal static class LeaderPreferenceSender
{
    public static async Task SendAsync(
        V1KvCluster cluster, Observation observation, IMemberCalls calls, CancellationToken token)
    {
        IList<string> zones = cluster.Spec.PreferredLeaderZones ?? [];
        foreach (ObservedMemberStatus member in cluster.Spec.Paused == true ? [] : observation.Observed.Answers)
        {
            // One failed read of a Node must not move the leader.
            string zone = observation.Observed.Pods.FirstOrDefault(pod => pod.Member == member.Member)?.Zone ?? "";
            if ((zone.Length > 0 || zones.Count == 0) && member.IsPreferred == !zones.Contains(zone) &&
                observation.EndpointOf(member.Member) is { } endpoint)
            {
                await SendAsync(endpoint, zones.Contains(zone), calls, token);
            }
        }
    }

    private static async Task SendAsync(
        MemberEndpoint member, bool isPreferred, IMemberCalls calls, CancellationToken token)
    {
        try
        {
            await calls.CallAsync(
                member,
                "take spec.preferredLeaderZones",
                (invoker, options) => SetAsync(invoker, isPreferred, options),
                token);
        }
        catch (MemberCallException)
        {
            // The next pass sees the same difference.
        }
    }

    private static async Task<SetPreferredResponse> SetAsync(CallInvoker member, bool isPreferred, CallOptions options)
    {
        try
        {
            var request = new SetPreferredRequest { IsPreferred = isPreferred };
            return await new MemberState.MemberStateClient(member).SetPreferredAsync(request, options);
        }
        catch (RpcException exception) when (exception.StatusCode == StatusCode.Unimplemented)
        {
            await StatusHeaders.SetPreferredAsync(member, isPreferred, options);
            return new SetPreferredResponse();
        }
    }
}
