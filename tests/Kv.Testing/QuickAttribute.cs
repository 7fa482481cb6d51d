using Xunit.v3;

namespace Kv.Testing;

/// <summary>Marks tests of the quick tier, which <c>dotnet test</c> runs. They need no root and no installed tool, and
/// pass on a busy machine.</summary>
[AttributeUsage(AttributeTargets.Assembly | AttributeTargets.Class)]
public sealed class QuickAttribute : Attribute, ITraitAttribute
{
    public const string Tier = "quick";

    /// <summary>Whether the tests check the repository's files. <c>tests/run.sh</c> runs those first.</summary>
    public bool ReadsSource { get; set; }

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() =>
        ReadsSource ? [new(nameof(Tier), Tier), new("Reads", "source")] : [new(nameof(Tier), Tier)];
}
