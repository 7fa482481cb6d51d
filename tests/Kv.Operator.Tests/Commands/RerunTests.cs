using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Commands;

/// <summary>How <c>tests/run.sh</c> counts tests that fail only once.</summary>
public sealed class RerunTests
{
    // Prints what xunit prints for ten tests. The name of a failing test says how it behaves when it is run alone.
    private const string Runner = """
        total() { echo "   P  Total: $1, Errors: 0, Failed: $2, Skipped: 0, Not Run: 0, Time: 1s"; exit $2; }
        case "$*" in
            *"-method A.Flaky"*) total 1 0 ;;
            *"-method A.Broken") total 1 1 ;;
            *"-method A.Unknown") total 0 0 ;;
        esac
        for name in $FAILING; do printf '    A.%s(seed: 1) [FAIL]\n      output of %s\n' $name $name; done
        total 10 $(wc -w <<< "$FAILING")
        """;

    private const string Script = """
        set -uo pipefail
        scratch=$1 project_seconds_max=60 wrap=(bash -c "$2" runner)
        source tests/count-tests.sh
        run_tests P
        finish
        """;

    [Theory]
    [InlineData("", 0)]
    [InlineData("Flaky1 Flaky1 Flaky2 Flaky3", 0)]
    [InlineData("Flaky1 Flaky2 Flaky3 Flaky4", 4)]
    [InlineData("Flaky1 Broken", 1)]
    [InlineData("Unknown", 1)]
    public async Task Up_to_three_flaky_tests_are_reported_and_pass(string failing, int failed)
    {
        using var scratch = new TempDirectory();
        var start = new ProcessStartInfo("bash", ["-c", Script, "run", scratch.Path, Runner])
        {
            WorkingDirectory = ChartFiles.Root,
            Environment = { ["FAILING"] = failing },
        };

        (int code, string output, _) = await Tool.TryAsync(start, TimeSpan.FromMinutes(1));

        Assert.Equal(failed == 0, code == 0);
        Assert.EndsWith($"\n{10 - failed} passed, {failed} failed\n", output, StringComparison.Ordinal);
        Assert.All(failing.Split(' '), name => Assert.Equal(
            name.StartsWith("Flaky", StringComparison.Ordinal),
            output.Contains(
                $"FLAKY A.{name}\n    A.{name}(seed: 1) [FAIL]\n      output of {name}\n", StringComparison.Ordinal)));
    }
}
