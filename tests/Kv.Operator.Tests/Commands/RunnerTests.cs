using System.Diagnostics;
using Kv.Operator.Tests.Programs;
using Kv.Operator.Tests.Sandbox;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.Commands;

/// <summary>Runs a copy of <c>tests/run.sh</c> in a checkout of three tests, to check which of them it runs.</summary>
public sealed class RunnerTests : IAsyncLifetime
{
    // Stands in for the SDK and the test program. A step fails while the file red has its name.
    private const string Dotnet = """
        #!/bin/bash
        case $* in
            build*) ! grep -qs build red; exit ;;
            *-list*"-trait Reads=source") echo Kv.A.Tests.C.Style; exit ;;
            *-list*) printf 'Kv.A.Tests.C.%s\n' First Second; exit ;;
        esac
        if [ -e hang ]; then
            (setsid env -i sh -c 'echo $$ > pid; mv pid server; exec sleep 300' &> /dev/null &)
            exec sleep 300
        fi
        ! grep -qs crash red || exit 134
        echo '<assembly name="A" errors="0">' > "${!#}"
        for name in $(grep -oP 'Tests\.C\.\K\w+' <<< "$*"); do
            echo "$name${KV_FIRST_SEED:-}" >> ran
            result=$(grep -qs "$name" red && echo Fail || echo Pass)
            printf '<test id="1" result="%s" type="Kv.A.Tests.C" method="%s"/>' "$result" "$name" >> "${!#}"
        done
        ! grep -q Fail "${!#}"
        """;

    private static readonly TimeSpan RunMax = TimeSpan.FromMinutes(3);

    private readonly TempDirectory _folder = new();

    [Fact]
    public async Task A_red_phase_ends_the_run_unless_it_is_asked_to_keep_going()
    {
        Assert.Contains("not reached: --phase quick\n", await RunAsync("", red: "Style", ran: "Style"), Ordinal);
        Assert.Contains("not reached: --phase quick\n", await RunAsync("--failed", red: "", ran: "Style"), Ordinal);
        await RunAsync("--keep-going", red: "Style", ran: "Style First Second");
    }

    [Fact]
    public async Task A_failed_test_is_repeated_until_it_passes_whatever_runs_in_between()
    {
        await RunAsync("", red: "Second", ran: "Style First Second");
        await RunAsync("--phase source", red: "", ran: "Style");
        await RunAsync("--phase=quick --filter First", red: "", ran: "First");
        await RunAsync("--failed", red: "build", ran: "");
        await RunAsync("--failed", red: "Second", ran: "Second");
        Assert.EndsWith("\n1 passed, 0 failed\n", await RunAsync("--failed", red: "", ran: "Second"), Ordinal);
        Assert.Contains("nothing to repeat", await RunAsync("--failed", red: "", ran: ""), Ordinal);
    }

    [Fact]
    public async Task A_program_that_crashed_is_repeated_with_all_its_tests()
    {
        await RunAsync("--phase quick", red: "crash", ran: "");
        await RunAsync("--failed", red: "", ran: "First Second");
    }

    [Fact]
    public async Task A_failure_keeps_its_seeds_and_other_seeds_do_not_clear_it()
    {
        await RunAsync("--phase quick", red: "First", ran: "First7 Second7", firstSeed: "7");
        await RunAsync("--phase quick", red: "", ran: "First Second");
        await RunAsync("--failed", red: "", ran: "First7");
    }

    [Fact]
    public async Task A_name_that_matches_no_test_is_reported_beside_one_that_does()
    {
        await RunAsync("--phase quick --filter A.Tests.C.First --filter Secnod", red: "the typo", ran: "First");
        await RunAsync("--phase quick", red: "First Second", ran: "First Second");
        await File.WriteAllTextAsync(_folder["dotnet"], Dotnet.Replace("Second", "Renamed", Ordinal));

        Assert.Contains("named Kv.A.Tests.C.Second", await RunAsync("--failed", red: "it", ran: "First"), Ordinal);
    }

    [Theory]
    [InlineData("--phase quik", "There is no phase quik")]
    [InlineData("--phase", "--phase needs")]
    [InlineData("--phase quick --filter Frist", "no test of these phases")]
    [InlineData("--gate --failed", "only one of")]
    [InlineData("Kv.B.Tests", "nor a test project")]
    public async Task A_mistake_is_named_and_is_no_success(string arguments, string message) =>
        Assert.Contains(message, await RunAsync(arguments, red: "the command", ran: ""), Ordinal);

    [Theory]
    [InlineData("INT")]
    [InlineData("TERM")]
    [InlineData("KILL")]
    public async Task An_interrupted_run_ends_a_server_that_has_left_its_parent_and_its_session(string signal)
    {
        await File.WriteAllTextAsync(_folder["hang"], "");
        Task run = RunAsync("", red: "the signal", ran: "");
        await Eventually.IsAsync(() => Task.FromResult(File.Exists(_folder["server"])));

        await Tool.RunAsync(Shell($"kill -{signal} $(< artifacts/test-results/pid)"), RunMax);

        await run;
        await Tool.RunAsync(Shell("while grep -qsa sleep /proc/$(< server)/cmdline; do sleep 0.1; done"), RunMax);
        File.Delete(_folder["hang"]);
        await RunAsync("--failed", red: "", ran: "Style");
    }

    /// <summary>The SDK decides how it starts a test program, so this uses the real one and this checkout.</summary>
    [Fact]
    public async Task Dotnet_test_applies_a_filter_to_the_quick_tier()
    {
        string configuration = AppContext.BaseDirectory.EndsWith("/release/", Ordinal) ? "Release" : "Debug";
        var start = new ProcessStartInfo(
            "dotnet",
            $"test --no-build -c {configuration} --project tests/Kv.Operator.Tests --filter .Docs. --list-tests")
        {
            WorkingDirectory = ChartFiles.Root,
        };

        string listed = await Tool.RunAsync(start, RunMax);

        Assert.Contains(nameof(Docs.LinkTests), listed, Ordinal);
        Assert.DoesNotContain(nameof(Docs.FollowTests), listed, Ordinal);
        Assert.DoesNotContain(nameof(Api.CrdTests), listed, Ordinal);
    }

    public async ValueTask InitializeAsync()
    {
        await File.WriteAllTextAsync(_folder["dotnet"], Dotnet);
        await Tool.RunAsync(
            Shell($$"""
                chmod +x dotnet && mkdir -p tests/Kv.A.Tests && touch tests/Kv.A.Tests/Kv.A.Tests.csproj &&
                    cp -r '{{ChartFiles.Root}}'/tests/{run.sh,runner,tools} tests
                """),
            RunMax);
    }

    public ValueTask DisposeAsync()
    {
        _folder.Dispose();
        return ValueTask.CompletedTask;
    }

    private ProcessStartInfo Shell(string script) => new("bash", ["-c", script]) { WorkingDirectory = _folder.Path };

    /// <param name="red">What fails. If it is empty, the run must succeed.</param>
    /// <param name="ran">The tests that must run.</param>
    private async Task<string> RunAsync(string arguments, string red, string ran, string firstSeed = "")
    {
        await File.WriteAllTextAsync(_folder["red"], red);
        await File.WriteAllTextAsync(_folder["ran"], "");

        (int code, string output, _) = await Tool.TryAsync(
            Shell($"PATH=$PWD:$PATH KV_SEED= KV_FIRST_SEED={firstSeed} bash tests/run.sh {arguments} 2>&1"), RunMax);

        Assert.True(code == 0 == (red.Length == 0), output);
        Assert.Equal(ran, string.Join(' ', await File.ReadAllLinesAsync(_folder["ran"])));
        return output;
    }
}
