using System.Diagnostics;
using System.Xml.Linq;
using Kv.Operator.Tests.Programs;
using Kv.Testing;

namespace Kv.Operator.Tests.Commands;

/// <summary>How <c>tests/run.sh</c> counts and reports tests, and which failures it retries.</summary>
public sealed class RerunTests : IDisposable
{
    private const string Slow = "store did not come to be ready.";

    // A fake test program. It returns the report "first", or the report "second" if it is asked for one method.
    private const string Program = """
        report=$FOLDER/first
        if [[ $* == *" -method "* ]]; then report=$FOLDER/second; touch "$FOLDER/retried"; fi
        cp "$report" "${!#}" || exit 134
        if grep -q 'result="Fail"' "$report"; then exit 1; else exit "$CODE"; fi
        """;

    private const string Script = """
        set -uo pipefail
        scratch=$FOLDER hang_seconds=60 project_seconds_max=60 wrap=(bash -c "$1" program)
        source tests/runner/processes.sh
        source tests/runner/results.sh
        run_tests P
        print_slowest
        finish
        """;

    private readonly TempDirectory _folder = new();

    [Theory]
    [InlineData("acknowledged and lost: put a")]
    [InlineData("Assert.Equal() Failure: Values differ")]
    [InlineData("StaleRead: no order of the operations explains the answer")]
    [InlineData("System.TimeoutException : The operation has timed out.")]
    [InlineData("System.InvalidOperationException : kv-node does not serve.")]
    [InlineData("a write is missing\n" + Slow)]
    [InlineData("")]
    [InlineData(Slow + "\nacknowledged and lost: put a")]
    [InlineData(Slow + "\nstore-0: {\"terminated\":{\"exitCode\":134}}")]
    [InlineData(Slow + "\nstore-0: {\"exitCode\":137,\"reason\":\"OOMKilled\"}")]
    [InlineData(Slow + "\noperator:\nUnhandled exception. System.NullReferenceException")]
    [InlineData(Slow + "\n{\"level\":\"fatal\"}")]
    [InlineData(Slow + "\nalarm CORRUPT")]
    public async Task A_possible_safety_failure_fails_the_run_although_a_second_try_would_pass(string message)
    {
        Report("first", Row("Good", "Pass"), Row("Writes", "Fail", message));
        Report("second", Row("Writes", "Pass"));

        await ExpectAsync(passed: 1, failed: 1);

        Assert.False(File.Exists(_folder["retried"]));
    }

    [Fact]
    public async Task A_timeout_in_one_row_does_not_excuse_a_lost_write_in_another()
    {
        Report("first", Row("Writes", "Fail", Slow), Row("Writes", "Fail", "no key"), Row("Writes", "Pass"));
        Report("second", Row("Writes", "Pass"));

        await ExpectAsync(passed: 0, failed: 1);

        Assert.False(File.Exists(_folder["retried"]));
    }

    [Theory]
    [InlineData(1, 0)]
    [InlineData(3, 0)]
    [InlineData(4, 1)]
    public async Task Up_to_three_tests_that_timed_out_are_reported_and_pass(int count, int failed)
    {
        const string Message = Slow + "\nstore-0: {\"exitCode\":143}";
        Report("first", [.. Enumerable.Range(1, count).Select(number => Row($"Slow{number}", "Fail", Message))]);
        Report("second", Row("Slow1", "Pass"));

        Assert.Contains("FLAKY A.Slow1\n", await ExpectAsync(count - failed, failed), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("Fail")]
    [InlineData("Skip")]
    [InlineData(null)]
    public async Task A_second_try_counts_only_if_it_runs_and_passes(string? result)
    {
        Report("first", Row("Slow", "Fail", Slow));
        Report("second", result is null ? [] : [Row("Slow", result, Slow)]);

        await ExpectAsync(passed: 0, failed: 1);

        Assert.True(File.Exists(_folder["retried"]));
    }

    [Fact]
    public async Task Methods_are_counted_instead_of_rows_and_skipped_ones_are_named()
    {
        Report("first", Row("Seeded", "Pass"), Row("Seeded", "Pass"), Row("Single", "Pass"), Row("Root", "Skip"));

        Assert.Contains("skipped: A.Root\n", await ExpectAsync(passed: 2, failed: 0), StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_program_that_crashes_or_runs_no_test_fails_the_run()
    {
        await ExpectAsync(passed: 0, failed: 1);
        Report("first");
        await ExpectAsync(passed: 0, failed: 1);
        Report("first", Row("Good", "Pass"));
        await ExpectAsync(passed: 1, failed: 1, exitCode: 134);
    }

    [Fact]
    public async Task The_twenty_slowest_methods_are_listed_with_the_sum_of_their_rows()
    {
        IEnumerable<XElement> others = Enumerable.Range(1, 30).Select(number => Timed($"Takes{number}", number));
        Report("first", [.. others, Timed("Seeded", 20.25), Timed("Seeded", 80.25)]);

        string[] lines = (await ExpectAsync(passed: 31, failed: 0)).Split('\n', StringSplitOptions.TrimEntries);

        Assert.Equal(
            ["100.5 A.Seeded", .. Enumerable.Range(12, 19).Reverse().Select(number => $"{number}.0 A.Takes{number}")],
            lines[1..^2]);
    }

    [Theory]
    [InlineData("test", "Kv.Operator.Tests.Commands.HangingTests.Ends_at_once_unless_it_is_asked_to_hang")]
    [InlineData("fixture", "a fixture [Test collection for Kv.Operator.Tests.Commands.HangingTests")]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public async Task A_hang_is_named_and_its_processes_are_ended(string place, string name)
    {
        string program = $"HANG_IN={place} KV_HANG_SECONDS=8 exec dotnet '{typeof(HangingTests).Assembly.Location}' " +
            $"-class {typeof(HangingTests)}";

        string output = await ExpectAsync(passed: 0, failed: 1, program: program);

        Assert.Contains($"== failed: {name}", output, StringComparison.Ordinal);
        Assert.Contains(" hung, so P has no results\n", output, StringComparison.Ordinal);
        string command = $"/proc/{File.ReadAllText(_folder["child"]).Trim()}/cmdline";
        Assert.True(Record.Exception(() => Assert.NotEmpty(File.ReadAllText(command))) is not null, "The child runs.");
    }

    public void Dispose() => _folder.Dispose();

    private static XElement Row(string method, string result, string message = "") => new(
        "test",
        new XAttribute("id", "1"),
        new XAttribute("result", result),
        new XAttribute("type", "A"),
        new XAttribute("method", method),
        result == "Fail" ? new XElement("failure", new XElement("message", message)) : null);

    private static XElement Timed(string method, double seconds)
    {
        XElement row = Row(method, "Pass");
        row.SetAttributeValue("time", seconds);
        return row;
    }

    private void Report(string name, params XElement[] rows) =>
        new XElement("assembly", new XAttribute("name", "P"), new XAttribute("errors", 0), rows).Save(_folder[name]);

    private async Task<string> ExpectAsync(int passed, int failed, int exitCode = 0, string program = Program)
    {
        var start = new ProcessStartInfo("bash", ["-c", Script, "run", program])
        {
            WorkingDirectory = ChartFiles.Root,
            Environment = { ["FOLDER"] = _folder.Path, ["CODE"] = $"{exitCode}" },
        };

        (int code, string output, _) = await Tool.TryAsync(start, TimeSpan.FromMinutes(1));

        Assert.EndsWith($"\n{passed} passed, {failed} failed\n", $"\n{output}", StringComparison.Ordinal);
        Assert.Equal(failed == 0, code == 0);
        return output;
    }
}
