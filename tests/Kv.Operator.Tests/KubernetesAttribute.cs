using Xunit.v3;

namespace Kv.Operator.Tests;

/// <summary>Says which Kubernetes tests are for: <c>tests/run.sh</c> runs them a second time with Kubernetes' own API
/// server, controllers and scheduler in the place of the sandbox's. Without this attribute it is the sandbox's
/// alone.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class KubernetesAttribute(string which) : Attribute, ITraitAttribute
{
    /// <summary>The sandbox's is judged by them, and so has to agree with the other.</summary>
    public const string Both = "both";

    /// <summary>Its own, where it is to be had.</summary>
    public const string Own = "own";

    /// <summary>Real kubelets too: the cluster of <c>tests/tools/cluster.sh</c>, if it can run.</summary>
    public const string Real = "real";

    /// <summary>For single tests of a class that is for both.</summary>
    public const string Sandbox = "sandbox";

    public string Which { get; } = which;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Kubernetes", Which)];
}
