using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Planning;

namespace Kv.Operator.Snapshots;

/// <summary>Default resources of a snapshot Job. The limits are the members': a fixed limit would be too low for some
/// database, and a quota that requires limits requires them of the members too.</summary>
internal static class JobResources
{
    private const string Ephemeral = "ephemeral-storage";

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

    /// <summary>Whether the image is known to upload a snapshot without a local copy.</summary>
    public static bool Streams(string image) => Releases.OfImage(image) >= new Version(10, 2);

    /// <summary>The ephemeral storage to request for a snapshot that is written to an emptyDir. It is null if GKE
    /// Autopilot's default is enough, because some kubelets offer no ephemeral storage to the scheduler.</summary>
    public static ResourceQuantity? ScratchOf(V1KvCluster cluster)
    {
        // The status ignores growth of up to a tenth, and the database may grow until the Job runs.
        long largest = cluster.Status?.Members?.Max(member => member.DbSize) ?? 0;
        long mebibytes = ((largest + (largest / 4)) >> 20) + 256;
        return mebibytes > 1024 ? new ResourceQuantity($"{mebibytes}Mi") : null;
    }

    /// <returns>Null if the resources already mention ephemeral storage.</returns>
    public static V1ResourceRequirements? WithScratch(V1ResourceRequirements resources, ResourceQuantity scratch)
    {
        if (resources.Requests?.ContainsKey(Ephemeral) == true || resources.Limits?.ContainsKey(Ephemeral) == true)
            return null;
        V1ResourceRequirements larger = KubernetesJson.Clone(resources);
        (larger.Requests ??= new Dictionary<string, ResourceQuantity>())[Ephemeral] = scratch;
        return larger;
    }

    // Not ephemeral storage: unlike a member, the Job may write the whole database there.
    private static Dictionary<string, ResourceQuantity>? CpuAndMemory(IDictionary<string, ResourceQuantity>? all) =>
        all?.Where(each => Small.ContainsKey(each.Key)).ToDictionary();
}
