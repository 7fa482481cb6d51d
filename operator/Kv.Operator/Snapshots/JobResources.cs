using k8s.Models;

namespace Kv.Operator.Snapshots;

/// <summary>Default resources of a snapshot Job. The limits are the members': a fixed limit would be too low for some
/// database, and a quota that requires limits requires them of the members too.</summary>
internal static class JobResources
{
    private static readonly Dictionary<string, ResourceQuantity> Small = new()
    {
        ["cpu"] = "100m",
        ["memory"] = "128Mi",
    };

    /// <summary>In order of preference: small requests, the members' requests, the namespace's defaults.</summary>
    public static V1ResourceRequirements[] DefaultsFor(V1ResourceRequirements? member)
    {
        Dictionary<string, ResourceQuantity>? limits = CpuAndMemory(member?.Limits);
        Dictionary<string, ResourceQuantity>? requests = CpuAndMemory(member?.Requests);
        var small = Small.ToDictionary(
            each => each.Key,
            each => new[] { each.Value, requests?.GetValueOrDefault(each.Key), limits?.GetValueOrDefault(each.Key) }
                .MinBy(amount => amount?.ToDecimal())!);
        return [new() { Limits = limits, Requests = small }, new() { Limits = limits, Requests = requests }, new()];
    }

    // Not ephemeral storage: unlike a member, the Job may write the whole database there.
    private static Dictionary<string, ResourceQuantity>? CpuAndMemory(IDictionary<string, ResourceQuantity>? all) =>
        all?.Where(each => Small.ContainsKey(each.Key)).ToDictionary();
}
