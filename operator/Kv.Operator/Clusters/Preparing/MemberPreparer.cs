using Kv.Kubernetes;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Memory;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning.Context;
using Kv.Operator.Clusters.Preparing.ForMembers;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Members;

namespace Kv.Operator.Clusters.Preparing;

/// <summary>The second half of step 1 of a reconcile pass: the writes that need no plan, but depend on what the members
/// have answered. They run after the observation and before the plan. A learner therefore gets its quotas for key
/// prefixes before the plan can promote it to a voter, and the plan sees the result of the Job that tries a new image
/// and new flags.</summary>
internal sealed class MemberPreparer(
    IKubernetesClient client, IMemberClient members, IClusterEvents events, TimeProvider clock)
{
    /// <summary>Does the work that needs the members' answers, but must precede the choice of an action. Sends the
    /// members their quotas for key prefixes and whether they are preferred as the leader, asks them for the clients
    /// that a CA rotation waits for, and runs the Jobs that try a new image and new flags, or that read the backup
    /// folders of a new cluster.</summary>
    /// <returns>The observation, with the results of those Jobs.</returns>
    public async Task<Observation> PrepareAsync(
        Preparation preparation, Observation observation, ReconcileState state, CancellationToken token)
    {
        ClusterLayout layout = preparation.Layout;
        if (members is IMemberCalls calls)
        {
            observation = observation.With(
                await state.PrefixQuotas.KeepAsync(layout, observation, calls, events, token));
            await LeaderPreferenceSender.SendAsync(layout.Cluster, observation, calls, token);
        }

        observation = await state.OldCertificates.CheckAsync(
            client, members, layout, preparation.Certificates?.Wait, observation, token);

        var context = new PlanContext(preparation.Desired, observation.Observed);
        ObservedCluster observed = await state.RolloutCheck.AdvanceAsync(client, clock, layout, context, token);
        context = new PlanContext(preparation.Desired, observed);
        observed = await state.PastCheck.AdvanceAsync(client, clock, layout, context, observation.Snapshot, token);
        return observation with { Observed = observed };
    }
}
