using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Default resources of a Job. The limits follow the members': a replay holds the same key index, and a quota
/// that requires limits requires them of the members too.</summary>
internal static class JobResources
{
    public const string Ephemeral = "ephemeral-storage";

    /// <summary>GKE Autopilot's default. Less is not requested, because some kubelets offer no ephemeral storage to the
    /// scheduler.</summary>
    private const long UnrequestedMebibytes = 1024;

    /// <summary>Enough to stream a snapshot of any size, even with the largest page that the scan accepts.</summary>
    private static readonly ResourceQuantity StreamingMemory = new("2Gi");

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

    /// <summary>Like <see cref="DefaultsFor"/>, but prefers a lower memory limit, for a Job that opens no database.
    /// </summary>
    public static V1ResourceRequirements[] ForStreaming(V1ResourceRequirements? member)
    {
        V1ResourceRequirements[] choices = DefaultsFor(member);
        Dictionary<string, ResourceQuantity> limits = CpuAndMemory(member?.Limits) ?? [];
        if (!limits.TryGetValue("memory", out ResourceQuantity? limit) || limit.ToInt64() <= StreamingMemory.ToInt64())
            return choices;
        limits["memory"] = StreamingMemory;
        return [new() { Limits = limits, Requests = choices[0].Requests }, .. choices];
    }

    public static long DatabaseBytesOf(V1KvCluster cluster) =>
        cluster.Status?.Members?.Max(member => member.DbSize) ?? 0;

    /// <summary>The scratch space for a whole database. The status ignores growth of up to a tenth, and the database
    /// may grow until the Job runs.</summary>
    public static long ScratchForCopy(V1KvCluster cluster) => (DatabaseBytesOf(cluster) / 4 * 5) + (256L << 20);

    /// <summary>The scratch space in which a snapshot's revisions are sorted for their hash.</summary>
    public static long ScratchForHash(long databaseBytes) => databaseBytes / 4;

    /// <summary>In order of preference: the choices with a request for scratch space, with a limit for it too, and as
    /// they are. The limit replaces a LimitRange's lower default. A user's own amount stays.</summary>
    public static V1ResourceRequirements[] WithScratch(V1ResourceRequirements[] choices, long bytes)
    {
        long mebibytes = bytes >> 20;
        if (mebibytes <= UnrequestedMebibytes || choices.Any(HasScratch))
            return choices;
        var amount = new ResourceQuantity($"{mebibytes}Mi");
        return
        [
            .. choices.Select(each => WithScratch(each, amount, isLimited: false)),
            .. choices.Select(each => WithScratch(each, amount, isLimited: true)),
            .. choices,
        ];
    }

    private static bool HasScratch(V1ResourceRequirements resources) =>
        resources.Requests?.ContainsKey(Ephemeral) == true || resources.Limits?.ContainsKey(Ephemeral) == true;

    private static V1ResourceRequirements WithScratch(
        V1ResourceRequirements resources, ResourceQuantity amount, bool isLimited)
    {
        V1ResourceRequirements larger = KubernetesJson.Clone(resources);
        (larger.Requests ??= new Dictionary<string, ResourceQuantity>())[Ephemeral] = amount;
        if (isLimited)
            (larger.Limits ??= new Dictionary<string, ResourceQuantity>())[Ephemeral] = amount;
        return larger;
    }

    // Not ephemeral storage: unlike a member, the Job may write the whole database there.
    private static Dictionary<string, ResourceQuantity>? CpuAndMemory(IDictionary<string, ResourceQuantity>? all) =>
        all?.Where(each => Small.ContainsKey(each.Key)).ToDictionary();
}
