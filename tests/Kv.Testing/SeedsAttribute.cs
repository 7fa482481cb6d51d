using System.Globalization;
using System.Reflection;
using Xunit;
using Xunit.Sdk;
using Xunit.v3;

namespace Kv.Testing;

/// <summary>Runs a theory once for each of <paramref name="count"/> consecutive seeds. The seed is the test's argument,
/// so it appears in the test name. <c>KV_SEED=n</c> runs only seed n, which may exceed the count.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class SeedsAttribute(int count) : DataAttribute, ITraitAttribute
{
    /// <summary>The only seed to run, from <c>KV_SEED</c>; null to run all.</summary>
    public static int? Only => Setting("KV_SEED");

    /// <summary>The first seed: 1, unless <c>KV_FIRST_SEED</c> is set, as <c>tests/run.sh --fresh-seeds</c> does.
    /// </summary>
    public static int First => Setting("KV_FIRST_SEED") ?? 1;

    /// <summary>Whether slow tests run only their first seeds. <c>KV_FEW_SEEDS</c> decides if it is set.</summary>
    public static bool AreFew => Setting("KV_FEW_SEEDS") is { } few ? few == 1 : QuickTierFramework.IsDotnetTest;

    public int Count { get; } = Setting("KV_SEED_COUNT") ?? count;

    /// <summary>How many of the seeds run in the quick tier and the gate.</summary>
    public int Few { get; set; } = count;

    public IReadOnlyCollection<KeyValuePair<string, string>> GetTraits() => Few < Count ? [new("Seeds", "more")] : [];

    public override ValueTask<IReadOnlyCollection<ITheoryDataRow>> GetData(
        MethodInfo testMethod,
        DisposalTracker disposalTracker)
    {
        IReadOnlyCollection<ITheoryDataRow> rows = [.. Seeds().Select(seed => new TheoryDataRow(seed))];
        return ValueTask.FromResult(rows);
    }

    public override bool SupportsDiscoveryEnumeration() => true;

    private static int? Setting(string variable) => Environment.GetEnvironmentVariable(variable) switch
    {
        null or "" => null,
        string text when int.TryParse(text, CultureInfo.InvariantCulture, out int number) => number,
        string text => throw new FormatException($"{variable} must be a number, not {text}."),
    };

    private IEnumerable<int> Seeds() => Only is { } seed ? [seed] : Enumerable.Range(First, AreFew ? Few : Count);
}
