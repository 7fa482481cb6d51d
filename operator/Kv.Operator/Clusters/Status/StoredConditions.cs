using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Clusters.Status;

/// <summary>Looks up the conditions that earlier passes have stored in a cluster's status. Code that reports, such as
/// the status page, may read a condition directly. Code that decides must not: if a condition is the only place where a
/// fact is stored, a type whose name begins with Stored translates the condition into a typed value.</summary>
internal static class StoredConditions
{
    /// <summary>Returns the condition of this type; null if the status has none.</summary>
    public static V1Condition? Find(KvClusterStatus? status, string type) =>
        status?.Conditions?.FirstOrDefault(condition => condition.Type == type);

    /// <summary>Returns what a stored condition says, so that a pass which knows nothing new can report the same again.
    /// </summary>
    public static Assessment ToAssessment(V1Condition condition) =>
        new(condition.Status, condition.Reason ?? "", condition.Message ?? "");
}
