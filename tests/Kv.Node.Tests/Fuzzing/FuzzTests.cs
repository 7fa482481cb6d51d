using System.Diagnostics;
using System.Globalization;

namespace Kv.Node.Tests.Fuzzing;

/// <summary>No input may make a parser, or the code behind it, fail in an unexpected way. By default this is a short
/// run without coverage. tests/tools/fuzz.sh sets <c>KV_FUZZ_SECONDS</c>, and each target then runs until its coverage
/// stops growing.</summary>
public sealed class FuzzTests(ITestOutputHelper output)
{
    private const int ShortRuns = 1000;

    // Coverage has stopped growing if the second half of the runs took no new branch.
    private const int GuidedRunsMin = 20_000;

    public static TheoryData<string> Targets =>
        Environment.GetEnvironmentVariable("KV_FUZZ_TARGETS") is { Length: > 0 } names
            ? [.. names.Split(' ')]
            : [.. FuzzTarget.All.Keys];

    [Theory]
    [MemberData(nameof(Targets))]
    public void The_examples_are_valid(string target) => Assert.All(
        FuzzTarget.All[target].Examples(),
        example => Assert.True(FuzzTarget.All[target].Accepts(example), Convert.ToHexString(example)));

    [Theory]
    [MemberData(nameof(Targets))]
    public void Mutated_input_is_accepted_or_rejected_cleanly(string target)
    {
        var fuzzer = new Fuzzer(FuzzTarget.All[target], Setting("KV_SEED") ?? 1);
        int? seconds = Setting("KV_FUZZ_SECONDS");
        var watch = Stopwatch.StartNew();
        while (seconds is null
            ? fuzzer.Runs < ShortRuns
            : fuzzer.Runs < Math.Max(GuidedRunsMin, 2 * fuzzer.LastGrowth) && watch.Elapsed.TotalSeconds < seconds)
        {
            fuzzer.Step();
        }

        output.WriteLine($"{target}: {fuzzer.Runs} runs in {watch.Elapsed.TotalSeconds:F0} s, {fuzzer.Accepted} "
            + $"accepted, {fuzzer.Branches} branches, the last new one in run {fuzzer.LastGrowth}");
        Assert.True(fuzzer.Findings.Count == 0, string.Join("\n\n", fuzzer.Findings));
        Assert.InRange(fuzzer.Accepted, 1, fuzzer.Runs - 1);
    }

    private static int? Setting(string variable) =>
        int.TryParse(Environment.GetEnvironmentVariable(variable), CultureInfo.InvariantCulture, out int number)
            ? number
            : null;
}
