using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Planning;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Builds the condition MemberUnreachable for failed connections to members, and the condition AuthorityLost
/// for a lost CA. Each of the two conditions is present only while it is true. They affect neither the plan nor the
/// other conditions.</summary>
public static class AccessConditions
{
    public const string MemberUnreachable = ConditionTypes.MemberUnreachable;
    public const string AuthorityLost = ConditionTypes.AuthorityLost;

    /// <summary>The time after the start of a member's container in which a failed connection is normal, and is not
    /// reported.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(10);

    /// <summary>Updates the conditions MemberUnreachable and AuthorityLost in a new status. If the planned action only
    /// waits or reports, the failed connections to members are also appended to the status message.</summary>
    public static void Write(ClusterLayout layout, Observation observation, Step step, KvClusterStatus status)
    {
        var own = new List<V1Condition>();
        if (AssessConnections(observation) is { } unreachable)
        {
            Add(MemberUnreachable, unreachable);
            if (step.Action.IsPassive)
                status.Message = $"{status.Message} {unreachable.Message}".TrimStart();
        }

        if (AssessAuthority(layout, observation) is { } loss)
            Add(AuthorityLost, Assessment.True(loss.Reason, loss.Message));

        status.Conditions =
            ConditionList.Replace(status.Conditions, each => each.Type is MemberUnreachable or AuthorityLost, own);

        void Add(string type, Assessment assessment) => own.Add(StatusWriter.Condition(
            layout.Cluster.Status?.Conditions,
            type,
            assessment,
            observation.Observed.Now.UtcDateTime,
            layout.Cluster.Generation() ?? 0));
    }

    /// <summary>Publishes an event if the condition MemberUnreachable or AuthorityLost is new or has a new reason.
    /// Every crash of a member causes failed connections, so a failed connection is only logged, without an event,
    /// unless it is a TLS error.</summary>
    public static void Publish(KvClusterStatus? before, V1KvCluster written, IClusterEvents events)
    {
        foreach (string type in (string[])[MemberUnreachable, AuthorityLost])
        {
            V1Condition? condition = StoredConditions.Find(written.Status, type);
            if (condition is null || StoredConditions.Find(before, type)?.Reason == condition.Reason)
                continue;
            if (type == AuthorityLost || condition.Reason == ConnectionFailure.TlsError)
                events.Publish(written, isWarning: true, type, condition.Message);
            else
                events.LogStep(written, type, condition.Message);
        }
    }

    /// <summary>Whether the operator's failed connection to a member is worth reporting. It is not if the member's
    /// container is not running, or is still starting and so is not expected to answer.</summary>
    /// <param name="node">The status of the container that runs kv-node; null if there is none.</param>
    /// <param name="isAdvancing">Whether the member reports progress in loading its data or catching up.</param>
    internal static bool IsProblem(ConnectionFailure failure, V1ContainerStatus? node, bool isAdvancing, DateTime now)
    {
        // If the member's container is not running, the container's state explains the problem better than the failed
        // connection does.
        if (node?.State?.Running is not { } running)
            return false;
        if (node.Ready || failure.Reason == ConnectionFailure.TlsError)
            return true;

        // A member opens its client port only once it has loaded its data.
        bool isLoading = isAdvancing && failure.Reason == ConnectionFailure.ConnectionRefused;
        return !isLoading && now - running.StartedAt > StartTime;
    }

    /// <summary>Describes the operator's failed connections to members that should respond, for the condition
    /// MemberUnreachable; null if there are none. A TLS error comes first, and so becomes the condition's
    /// reason.</summary>
    private static Assessment? AssessConnections(Observation observation)
    {
        (string Member, ConnectionFailure Cause)[] failures =
        [
            .. observation.ConnectionFailures
                .Where(each => IsExpectedToRespond(each.Key, each.Value, observation))
                .OrderBy(each => each.Value.Reason != ConnectionFailure.TlsError)
                .ThenBy(each => each.Key, StringComparer.Ordinal)
                .Select(each => (each.Key, each.Value)),
        ];
        if (failures.Length == 0)
            return null;

        IEnumerable<string> sentences = failures.GroupBy(each => each.Cause.Text, each => each.Member)
            .Select(group => $"The operator cannot reach {string.Join(", ", group)}. {group.Key}");
        return Assessment.True(failures[0].Cause.Reason, string.Join(' ', sentences));
    }

    /// <summary>Describes the recent loss of the Secret with the cluster's CA; null if there was none. If this pass
    /// could not read the CA, the result repeats the condition AuthorityLost from the status.</summary>
    private static Assessment? AssessAuthority(ClusterLayout layout, Observation observation)
    {
        bool hasReadAuthority = observation.AuthorityLoss is not null || observation.AuthorityRotation is not null;
        if (hasReadAuthority)
            return observation.AuthorityLoss;
        V1Condition? stored = StoredConditions.Find(layout.Cluster.Status, AuthorityLost);
        return stored is null ? null : StoredConditions.ToAssessment(stored);
    }

    /// <summary>Whether a member to which the operator has failed to connect should have answered, judging by its
    /// container's state and its progress in starting. Only such failures are reported.</summary>
    private static bool IsExpectedToRespond(string member, ConnectionFailure failure, Observation observation)
    {
        // A pod on a node that is down still shows a running container, but the network is not the cause then.
        if (observation.Observed.Pods.Any(each => each.Member == member && each.NodeDownSince is not null))
            return false;

        V1Pod? pod = observation.Pods.FirstOrDefault(each => each.Name() == member && each.DeletionTimestamp() is null);
        V1ContainerStatus? node =
            pod?.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == MemberPod.Container);
        bool isAdvancing = observation.Observed.Pods.Any(each => each.Member == member && each.IsAdvancing);
        return IsProblem(failure, node, isAdvancing, observation.Observed.Now.UtcDateTime);
    }
}
