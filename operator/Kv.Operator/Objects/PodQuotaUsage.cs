using k8s.Models;

namespace Kv.Operator.Objects;

/// <summary>Computes how much of a ResourceQuota a pod uses.</summary>
internal static class PodQuotaUsage
{
    /// <summary>Whether a pod needs more of any resource than the pod it replaces.</summary>
    public static bool IsLarger(V1Pod pod, V1Pod than)
    {
        Dictionary<string, decimal> has = SumOf(than);
        return SumOf(pod).Any(desired => desired.Value > has.GetValueOrDefault(desired.Key));
    }

    private static Dictionary<string, decimal> SumOf(V1Pod pod) =>
        (pod.Spec.Containers ?? []).SelectMany(container => NeedsOf(container.Resources))
            .GroupBy(need => need.Name)
            .ToDictionary(needs => needs.Key, needs => needs.Sum(need => need.Amount.ToDecimal()));

    private static IEnumerable<(string Name, ResourceQuantity Amount)> NeedsOf(V1ResourceRequirements? needs)
    {
        var none = new Dictionary<string, ResourceQuantity>();
        foreach ((string name, ResourceQuantity amount) in needs?.Requests ?? none)
            yield return ($"requests.{name}", amount);
        foreach ((string name, ResourceQuantity amount) in needs?.Limits ?? none)
        {
            yield return ($"limits.{name}", amount);
            if (needs!.Requests?.ContainsKey(name) != true)
                yield return ($"requests.{name}", amount); // the request defaults to the limit
        }
    }
}
