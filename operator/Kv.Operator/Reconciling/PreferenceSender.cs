using Etcdserverpb;
using Kv.Operator.Api;
using Kv.Operator.Members;
using Kv.Operator.Observing;
using Kv.Operator.Planning;

namespace Kv.Operator.Reconciling;

/// <summary>Tells each member whether it runs in a preferred zone, which is known only once its pod has a node. The
/// members move the leadership themselves, so the operator never works against them.</summary>
internal static class PreferenceSender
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
                await SendAsync(endpoint, zones.Contains(zone) ? "yes" : "no", calls, token);
            }
        }
    }

    private static async Task SendAsync(MemberEndpoint member, string word, IMemberCalls calls, CancellationToken token)
    {
        try
        {
            await calls.CallAsync(
                member,
                "take spec.preferredLeaderZones",
                async (invoker, options) => await new Maintenance.MaintenanceClient(invoker).StatusAsync(
                    new(), options.WithHeaders([.. options.Headers ?? [], new(StatusHeaders.Preferred, word)])),
                token);
        }
        catch (MemberCallException)
        {
            // The next pass sees the same difference.
        }
    }
}
