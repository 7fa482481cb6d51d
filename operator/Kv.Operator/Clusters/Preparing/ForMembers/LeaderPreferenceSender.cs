using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Members;
using Kvoperator;

namespace Kv.Operator.Clusters.Preparing.ForMembers;

/// <summary>Tells each member whether it runs in one of spec.preferredLeaderZones. That cannot be a flag of the pod,
/// because the zone is known only once the pod has a node. The members move the leadership themselves, so the operator
/// never works against their elections.</summary>
internal static class LeaderPreferenceSender
{
    /// <summary>Tells each member whether it runs in one of spec.preferredLeaderZones, if the member reports the
    /// opposite. The members then move the leadership to a preferred member by themselves. Nothing is sent while the
    /// cluster is paused.</summary>
    public static async Task SendAsync(
        V1KvCluster cluster, Observation observation, IMemberCalls calls, CancellationToken token)
    {
        if (cluster.Spec.Paused == true)
            return;

        IList<string> zones = cluster.Spec.PreferredLeaderZones ?? [];
        foreach (ObservedMemberStatus member in observation.Observed.Answers)
        {
            // A member whose zone is unknown keeps its preference, so that one failed read of a Node does not move the
            // leader.
            string zone = observation.Observed.Pods.FirstOrDefault(pod => pod.Member == member.Member)?.Zone ?? "";
            if (zone.Length == 0 && zones.Count > 0)
                continue;

            bool shouldBePreferred = zones.Contains(zone);
            bool hasOtherPreference = member.IsPreferred is { } isPreferred && isPreferred != shouldBePreferred;
            if (hasOtherPreference && observation.EndpointOf(member.Member) is { } endpoint)
            {
                await SendAsync(endpoint, shouldBePreferred, calls, token);
            }
        }
    }

    /// <summary>Tells one member whether it is preferred as the leader, and ignores a failure of that call.</summary>
    private static async Task SendAsync(
        MemberEndpoint member, bool isPreferred, IMemberCalls calls, CancellationToken token)
    {
        var request = new SetPreferredRequest { IsPreferred = isPreferred };
        try
        {
            await calls.CallAsync(
                member,
                "take spec.preferredLeaderZones",
                async (invoker, options) =>
                    await new MemberState.MemberStateClient(invoker).SetPreferredAsync(request, options),
                token);
        }
        catch (MemberCallException)
        {
            // The failure is ignored, because the next pass sees that the member still has the wrong preference, and
            // tries again.
        }
    }
}
