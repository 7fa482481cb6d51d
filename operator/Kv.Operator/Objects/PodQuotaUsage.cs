using System.Text.RegularExpressions;
using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Entities;

namespace Kv.Operator.Objects;

/// <summary>Computes how much of a ResourceQuota a pod uses.</summary>
internal static partial class PodQuotaUsage
{
    /// <summary>Whether a quota has refused a pod only because the pod that it replaces still counts.</summary>
    public static bool FitsInPlaceOf(V1Pod pod, V1Pod old, KubernetesException refusal)
    {
        if (!refusal.IsOverQuota)
            return false;
        Dictionary<string, decimal> freed = SumOf(old);

        string[] growing =
            [.. SumOf(pod).Where(need => need.Value > freed.GetValueOrDefault(need.Key)).Select(need => need.Key)];
        if (growing.Length == 0)
            return true;

        // The operator may not read quotas, but the refusal lists the figures of each exceeded resource. It names only
        // one quota, so one that is about something else may hide the one that matters.
        Match figures = Figures().Match(refusal.Status.Message ?? "");
        Dictionary<string, decimal> requested = Parse(figures.Groups["requested"].Value);
        if (!growing.Any(requested.ContainsKey))
            return false;

        Dictionary<string, decimal> used = Parse(figures.Groups["used"].Value);
        Dictionary<string, decimal> limited = Parse(figures.Groups["limited"].Value);
        return requested.All(need =>
            used.GetValueOrDefault(need.Key) - freed.GetValueOrDefault(need.Key) + need.Value <=
            limited.GetValueOrDefault(need.Key));
    }

    private static Dictionary<string, decimal> Parse(string list)
    {
        var amounts = new Dictionary<string, decimal>();
        foreach (string entry in list.Split(','))
        {
            if (entry.Split('=') is [var name, var text] && ExactQuantity.TryParse(text, out decimal amount))
                amounts[FullNameOf(name)] = amount;
        }

        return amounts;
    }

    private static string FullNameOf(string resource) => resource switch
    {
        "pods" or "count/pods" => "pods",
        _ when !resource.Contains('.', StringComparison.Ordinal) => $"requests.{resource}",
        _ => resource,
    };

    private static Dictionary<string, decimal> SumOf(V1Pod pod)
    {
        IEnumerable<V1Container> sidecars =
            (pod.Spec.InitContainers ?? []).Where(each => each.RestartPolicy == "Always");
        var sums = (pod.Spec.Containers ?? []).Concat(sidecars)
            .SelectMany(container => NeedsOf(container.Resources))
            .GroupBy(need => need.Name)
            .ToDictionary(needs => needs.Key, needs => needs.Sum(need => need.Amount.ToDecimal()));
        sums["pods"] = 1;
        return sums;
    }

    private static IEnumerable<(string Name, ResourceQuantity Amount)> NeedsOf(V1ResourceRequirements? needs)
    {
        var none = new Dictionary<string, ResourceQuantity>();
        foreach ((string name, ResourceQuantity amount) in needs?.Requests ?? none)
            yield return ($"requests.{name}", amount);
        foreach ((string name, ResourceQuantity amount) in needs?.Limits ?? none)
        {
            yield return ($"limits.{name}", amount);
            if (needs?.Requests?.ContainsKey(name) != true)
                yield return ($"requests.{name}", amount); // the request defaults to the limit
        }
    }

    [GeneratedRegex(
        @"requested: (?<requested>\S+), used: (?<used>\S+), limited: (?<limited>\S+)", RegexOptions.CultureInvariant)]
    private static partial Regex Figures();
}
