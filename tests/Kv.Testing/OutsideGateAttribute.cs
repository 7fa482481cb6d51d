using Xunit.v3;

namespace Kv.Testing;

/// <summary>Marks a test that only <c>tests/run.sh --all</c> runs. Every other test is in the gate. A test that checks
/// for lost writes may have this mark only if it <see cref="Repeats"/> another.</summary>
/// <param name="reason">Why the gate does not need the test, or which test covers its subject there.</param>
[AttributeUsage(AttributeTargets.Class | AttributeTargets.Method)]
public sealed class OutsideGateAttribute(string reason) : Attribute, ITraitAttribute
{
    public const string Trait = "Tier";

    public const string TestsTheHarness = "It tests the test tools, not the product.";

    public const string FurtherStore = "The gate tests only a volume and MinIO as destinations.";

    public string Reason { get; } = reason;

    /// <summary>The class in the gate that runs the same steps and checks with other settings.</summary>
    public Type? Repeats { get; set; }

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() =>
        Repeats is null ? [new(Trait, "all")] : [new(Trait, "all"), new(nameof(Repeats), Repeats.Name)];
}
