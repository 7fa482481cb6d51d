using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Status;

namespace Kv.Operator.Sites.Promotions;

/// <summary>The earlier attempts of a promoted standby to write the source notice. The condition SourceNotified is the
/// only place where the status stores those attempts, and this type translates the condition.</summary>
/// <param name="Failure">The problem of the last attempt; null if no attempt has failed.</param>
/// <param name="Since">When the attempts began to fail, or when the first attempt began if none has failed.</param>
internal sealed record StoredNoticeAttempts(Assessment? Failure, DateTime? Since)
{
    public const string ConditionType = ConditionTypes.SourceNotified;

    /// <summary>Reads from the condition SourceNotified how a promoted standby site has fared so far in telling the
    /// cluster at the other site that it is replaced.</summary>
    /// <returns>Null if no attempt has been made.</returns>
    public static StoredNoticeAttempts? Read(V1KvCluster cluster)
    {
        V1Condition? condition = StoredConditions.Find(cluster.Status, ConditionType);
        if (condition is null)
            return null;
        Assessment? failure = condition.Status == "False" ? StoredConditions.ToAssessment(condition) : null;
        return new StoredNoticeAttempts(failure, condition.LastTransitionTime);
    }
}
