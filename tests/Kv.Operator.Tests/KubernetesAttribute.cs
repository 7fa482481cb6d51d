using Xunit.v3;

namespace Kv.Operator.Tests;

/// <summary>Selects the Kubernetes that a test runs on. <c>tests/run.sh</c> reruns marked tests with the upstream API
/// server, controllers and scheduler. Unmarked tests run only on the sandbox.</summary>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class KubernetesAttribute(string which) : Attribute, ITraitAttribute
{
    /// <summary>Runs on the upstream control plane. <c>tests/run.sh --all</c> runs it on the sandbox too, which
    /// verifies that the sandbox behaves like upstream Kubernetes.</summary>
    public const string Both = "both";

    /// <summary>Runs on the upstream control plane.</summary>
    public const string Own = "own";

    /// <summary>Runs with real kubelets on the cluster from <c>tests/tools/cluster.sh</c>.</summary>
    public const string Real = "real";

    /// <summary>Runs only on the sandbox; for individual tests in a class marked Both.</summary>
    public const string Sandbox = "sandbox";

    public string Which { get; } = which;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Kubernetes", Which)];
}
