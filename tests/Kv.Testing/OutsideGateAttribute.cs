using Xunit.v3;

namespace Kv.Testing;

/// <summary>Marks a test that only <c>tests/run.sh --all</c> runs. Every other test is in the gate. A test that checks
/// for lost writes may have this mark only if a test in the gate checks the same promise.</summary>
/// <param name="reason">Why the gate does not need the test, or which test covers its subject there.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class OutsideGateAttribute(string reason) : Attribute, ITraitAttribute
{
    public const string TestsTheHarness = "It tests the test tools, not the product.";

    public const string FurtherStore = "The gate tests only a volume and MinIO as destinations.";

    public string Reason { get; } = reason;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => [new("Tier", "all")];
}
