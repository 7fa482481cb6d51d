using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Model;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Mistakes in a spec, and what they do to a pod.</summary>
internal static class Mistakes
{
    public const string Flag = "--audit-log-ouput=stdout";
    private const string Image = "mistyped:3.7.1";
    private const string Secret = "renamed";

    public static IReadOnlyDictionary<string, Action<KvClusterSpec>> All { get; } =
        new SortedDictionary<string, Action<KvClusterSpec>>(StringComparer.Ordinal)
        {
            ["flag"] = spec => spec.Pod = new() { Flags = [Flag] },
            ["image"] = spec => spec.Image = Image,
            ["small limit"] = spec => spec.Resources = Memory("4Mi", "4Mi"),
            ["large request"] = spec => spec.Resources = Memory("512Gi", "512Gi"),
            ["selector"] = spec =>
                (spec.Scheduling ??= new()).NodeSelector = new Dictionary<string, string> { ["disk"] = "sdd" },
            ["secret"] = spec => (spec.Auth ??= new()).Jwt = new() { SecretName = Secret },
            ["request above limit"] = spec => spec.Resources = Memory("4Gi", "2Gi"),
            ["time zone"] = spec => spec.RolloutWindows = Window("Europe/Berln"),
            ["reserved flag"] = spec => spec.Pod = new() { Flags = ["--data-dir=/tmp"] },
            ["quota"] = spec => spec.Storage.Quota = "0Gi",
        };

    public static void Revert(KvClusterSpec spec)
    {
        (spec.Pod, spec.Image, spec.Resources, spec.RolloutWindows) = (null, null, null, null);
        spec.Storage.Quota = null;
        spec.Auth?.Jwt = null;
        spec.Scheduling?.NodeSelector = null;
    }

    /// <summary>A window that stays closed for the length of a test.</summary>
    public static RolloutWindow[] Window(string? timeZone = null) =>
        [new() { Schedule = "0 2 1 6 *", Duration = "2h", TimeZone = timeZone }];

    public static V1ResourceRequirements Memory(string request, string limit) => new()
    {
        Requests = new Dictionary<string, ResourceQuantity> { ["memory"] = request },
        Limits = new Dictionary<string, ResourceQuantity> { ["memory"] = limit },
    };

    public static PodProblem ProblemOf(V1PodSpec pod) => pod.Containers[0] switch
    {
        _ when pod.Volumes?.Any(volume => volume.Secret?.SecretName == Secret) == true => PodProblem.NotStarting,
        { Image: Image } => PodProblem.ImageMissing,
        { Args: { } flags } when flags.Contains(Flag) => PodProblem.Crashing,
        var node when BytesOf(node.Resources?.Limits) < 16 << 20 => PodProblem.OutOfMemory,
        _ => PodProblem.None,
    };

    /// <summary>Whether an API server refuses the object.</summary>
    public static bool IsInvalid(object entity) =>
        entity is V1Pod { Spec.Containers: [{ Resources: { } given }, ..] } &&
        BytesOf(given.Requests) > BytesOf(given.Limits);

    private static long? BytesOf(IDictionary<string, ResourceQuantity>? amounts) =>
        amounts is not null && amounts.TryGetValue("memory", out ResourceQuantity? amount) ? amount.ToInt64() : null;
}
