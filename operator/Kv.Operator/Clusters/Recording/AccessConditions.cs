using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Clusters.Status;
using Kv.Operator.Members;
using Kv.Operator.Resources.MemberPods;

namespace Kv.Operator.Clusters.Recording;

/// <summary>Reports failed connections to members, and a lost CA. Both conditions are present only while they are true.
/// They do not affect the plan or the other conditions.</summary>
public static class AccessConditions
{
    public const string MemberUnreachable = "MemberUnreachable";
    public const string AuthorityLost = "AuthorityLost";

    /// <summary>A member refuses connections while it starts, which is no fault.</summary>
    private static readonly TimeSpan StartTime = TimeSpan.FromSeconds(10);

    /// <summary>Updates both conditions in a new status.</summary>
    public static void Write(ClusterLayout layout, Observation observation, Step step, KvClusterStatus status)
    {
        (string Member, ConnectionFailure Cause)[] failures =
        [
            .. observation.ConnectionFailures
                .Where(each => IsExpectedToRespond(each.Key, each.Value, observation))
                .OrderBy(each => each.Value.Reason != ConnectionFailure.TlsError)
                .ThenBy(each => each.Key, StringComparer.Ordinal)
                .Select(each => (each.Key, each.Value)),
        ];
        var own = new List<V1Condition>();
        if (failures.Length > 0)
        {
            string message = string.Join(' ', failures.GroupBy(each => each.Cause.Text, each => each.Member)
                .Select(group => $"The operator cannot reach {string.Join(", ", group)}. {group.Key}"));
            Add(MemberUnreachable, failures[0].Cause.Reason, message);
            if (step.Action.IsPassive)
                status.Message = $"{status.Message} {message}".TrimStart();
        }

        if (observation.AuthorityLoss is { } loss)
            Add(AuthorityLost, loss.Reason, loss.Message);
        else if (observation.AuthorityRotation is null && Find(layout.Cluster.Status, AuthorityLost) is { } last)
            Add(AuthorityLost, last.Reason, last.Message); // the CA could not be read
        status.Conditions =
            ConditionList.Replace(status.Conditions, each => each.Type is MemberUnreachable or AuthorityLost, own);

        void Add(string type, string reason, string message) => own.Add(StatusWriter.Condition(
            layout.Cluster.Status?.Conditions,
            type,
            Assessment.True(reason, message),
            observation.Observed.Now.UtcDateTime,
            layout.Cluster.Generation() ?? 0));
    }

    /// <summary>Publishes the conditions that are new or have a new reason. Connection failures other than TLS errors
    /// accompany every crash, so they are only logged.</summary>
    public static void Publish(KvClusterStatus? before, V1KvCluster written, IClusterEvents events)
    {
        foreach (string type in (string[])[MemberUnreachable, AuthorityLost])
        {
            if (Find(written.Status, type) is not { } now || Find(before, type)?.Reason == now.Reason)
                continue;
            if (type == AuthorityLost || now.Reason == ConnectionFailure.TlsError)
                events.Publish(written, isWarning: true, type, now.Message);
            else
                events.LogStep(written, type, now.Message);
        }
    }

    internal static bool IsProblem(ConnectionFailure failure, V1ContainerStatus? node, bool isAdvancing, DateTime now)
    {
        // The container's state explains the problem better than the failed connection does.
        if (node?.State?.Running is not { } running)
            return false;
        if (node.Ready || failure.Reason == ConnectionFailure.TlsError)
            return true;

        // A member opens its client port only once it has loaded its data.
        bool isLoading = isAdvancing && failure.Reason == ConnectionFailure.ConnectionRefused;
        return !isLoading && now - running.StartedAt > StartTime;
    }

    private static V1Condition? Find(KvClusterStatus? status, string type) =>
        status?.Conditions?.FirstOrDefault(each => each.Type == type);

    private static bool IsExpectedToRespond(string member, ConnectionFailure failure, Observation observation)
    {
        V1Pod? pod = observation.Pods.FirstOrDefault(each => each.Name() == member && each.DeletionTimestamp() is null);
        V1ContainerStatus? node =
            pod?.Status.ContainerStatuses?.FirstOrDefault(each => each.Name == MemberPod.Container);
        bool isAdvancing = observation.Observed.Pods.Any(each => each.Member == member && each.IsAdvancing);
        return IsProblem(failure, node, isAdvancing, observation.Observed.Now.UtcDateTime);
    }
}
