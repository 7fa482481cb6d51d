using k8s.Models;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;

namespace Kv.Operator.Resources.Jobs;

/// <summary>Computes the default resource requests and limits of a Job. The limits are copied from the members, for two
/// reasons: a Job that replays the archive holds the same key index in memory as a member, and if a ResourceQuota
/// requires limits, the members already have them.</summary>
internal static class JobResources
{
    public const string Ephemeral = "ephemeral-storage";

    /// <summary>The ephemeral storage that GKE Autopilot gives a pod by default. A Job that needs no more than this
    /// amount requests none, because some kubelets offer no ephemeral storage to the scheduler.</summary>
    private const long UnrequestedMebibytes = 1024;

    /// <summary>A memory limit that is enough to stream a snapshot of any size, even if the database has the largest
    /// page that kv-node accepts when it scans a snapshot.</summary>
    private static readonly ResourceQuantity StreamingMemory = new("2Gi");

    private static readonly Dictionary<string, ResourceQuantity> SmallRequests = new()
    {
        ["cpu"] = "100m",
        ["memory"] = "128Mi",
    };

    /// <summary>Returns the resources that a Job may use, in order of preference: the members' limits with small
    /// requests, the members' limits with the members' requests, and nothing at all, which leaves the choice to the
    /// namespace's defaults.</summary>
    public static V1ResourceRequirements[] DefaultsFor(V1ResourceRequirements? member)
    {
        Dictionary<string, ResourceQuantity>? limits = CpuAndMemory(member?.Limits);
        Dictionary<string, ResourceQuantity>? requests = CpuAndMemory(member?.Requests);

        // A small request must not exceed the members' own request or limit.
        var small = SmallRequests.ToDictionary(
            each => each.Key,
            each => new[] { each.Value, requests?.GetValueOrDefault(each.Key), limits?.GetValueOrDefault(each.Key) }
                .MinBy(amount => amount?.ToDecimal())!);
        return [new() { Limits = limits, Requests = small }, new() { Limits = limits, Requests = requests }, new()];
    }

    /// <summary>Returns the resource choices for a Job that only streams a snapshot and opens no database. They are
    /// those of <see cref="DefaultsFor"/>, preceded by a choice with a lower memory limit if the members' limit is more
    /// than streaming needs.</summary>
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

    /// <summary>Returns the bytes of temporary disk space for a copy of the whole database. The result includes a
    /// margin, because the size in the status ignores growth of up to a tenth, and because the database may grow before
    /// the Job runs.</summary>
    public static long ScratchForCopy(V1KvCluster cluster) => (DatabaseBytesOf(cluster) / 4 * 5) + (256L << 20);

    /// <summary>Returns the bytes of temporary disk space that a Job needs to sort a snapshot's revisions when it
    /// computes their hash.</summary>
    public static long ScratchForHash(long databaseBytes) => databaseBytes / 4;

    /// <summary>Extends a list of resource choices for a Job that needs temporary disk space. The result has, in order
    /// of preference, each choice with a request for ephemeral storage, each choice with both a request and a limit,
    /// and each choice unchanged. The variant with a limit overrides a lower default limit of a LimitRange. The list is
    /// returned unchanged if the need is small, or if the user has already set an amount.</summary>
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

    /// <summary>Returns a copy of a Job's resources with a request for the given ephemeral storage and, if
    /// <paramref name="isLimited"/> is true, with an equal limit.</summary>
    private static V1ResourceRequirements WithScratch(
        V1ResourceRequirements resources, ResourceQuantity amount, bool isLimited)
    {
        V1ResourceRequirements larger = KubernetesJson.Clone(resources);
        (larger.Requests ??= new Dictionary<string, ResourceQuantity>())[Ephemeral] = amount;
        if (isLimited)
            (larger.Limits ??= new Dictionary<string, ResourceQuantity>())[Ephemeral] = amount;
        return larger;
    }

    // Returns only the CPU and memory entries of a member's requests or limits. A member's amount of ephemeral storage
    // is not copied to a Job, because the Job, unlike a member, may write the whole database there.
    private static Dictionary<string, ResourceQuantity>? CpuAndMemory(IDictionary<string, ResourceQuantity>? all) =>
        all?.Where(each => SmallRequests.ContainsKey(each.Key)).ToDictionary();
}
