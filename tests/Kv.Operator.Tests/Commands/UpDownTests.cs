using System.Diagnostics;
using System.Globalization;
using Kv.Sandbox.Kubelet;
using Kv.Testing;

namespace Kv.Operator.Tests.Commands;

/// <summary>Tests the cleanup and error messages of <c>up</c> and <c>down</c>.</summary>
[OutsideGate(OutsideGateAttribute.TestsTheHarness)]
public sealed class UpDownTests : IDisposable
{
    private const int Interrupt = 2;

    private readonly SandboxProgram _sandbox = new();

    [Fact]
    public async Task Down_leaves_no_process_no_file_and_no_port()
    {
        (int code, string said) = await UpAsync();
        Assert.True(code == 0, said);
        string network = _sandbox.Network();
        Assert.NotEmpty(_sandbox.Processes());
        Assert.NotEmpty(SandboxProgram.Listening(network));

        (code, said) = await _sandbox.RunAsync("down");

        Assert.True(code == 0, said);
        Assert.Contains("Stopped and deleted the sandbox", said, StringComparison.Ordinal);
        Assert.Empty(_sandbox.Processes());
        Assert.False(Directory.Exists(_sandbox.Folder));
        Assert.Empty(SandboxProgram.Listening(network));
        (code, said) = await _sandbox.RunAsync("down");
        Assert.Equal(0, code);
        Assert.Contains("There is no sandbox in", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task SIGINT_stops_the_up_command_and_leaves_nothing_behind()
    {
        using Process process = _sandbox.Start("up", _sandbox.Write("solo.yaml", SandboxProgram.OneMember));
        await SandboxProgram.ReadUntilAsync(process, "Press Ctrl-C to stop");
        string network = _sandbox.Network();

        SystemCalls.Send(process.Id, Interrupt);
        await process.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Equal(0, process.ExitCode);
        Assert.Empty(_sandbox.Processes());
        Assert.False(Directory.Exists(_sandbox.Folder));
        Assert.Empty(SandboxProgram.Listening(network));
    }

    [Fact]
    public async Task An_interrupt_while_it_starts_leaves_nothing()
    {
        using Process process = _sandbox.Start("up");
        await SandboxProgram.ReadUntilAsync(process, "API server at");

        SystemCalls.Send(process.Id, Interrupt);
        await process.WaitForExitAsync().WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Equal(0, process.ExitCode);
        Assert.Empty(_sandbox.Processes());
        Assert.False(Directory.Exists(_sandbox.Folder));
    }

    [Fact]
    public async Task Up_and_down_clean_up_after_a_killed_sandbox()
    {
        (int code, string said) = await UpAsync();
        Assert.True(code == 0, said);
        IReadOnlyList<int> first = KillOwner();
        Assert.NotEmpty(first);

        (code, said) = await UpAsync();
        Assert.True(code == 0, said);
        Assert.Empty(first.Intersect(_sandbox.Processes()));

        Assert.NotEmpty(KillOwner());
        (code, said) = await _sandbox.RunAsync("down");
        Assert.True(code == 0, said);
        Assert.Contains("Stopped and deleted the sandbox", said, StringComparison.Ordinal);
        Assert.Empty(_sandbox.Processes());
        Assert.False(Directory.Exists(_sandbox.Folder));
    }

    [Fact]
    public async Task A_rejected_manifest_is_reported_and_leaves_nothing_behind()
    {
        string wrong = _sandbox.Write("wrong.yaml", SandboxProgram.OneMember.Replace(
            "replicas: 1", "replicas: 12", StringComparison.Ordinal));

        (int code, string said) = await _sandbox.RunAsync("up", "--detach", wrong);

        Assert.Equal(1, code);
        Assert.Contains("spec.replicas", said, StringComparison.Ordinal);
        Assert.Contains("less than or equal to 9", said, StringComparison.Ordinal);
        Assert.DoesNotContain("   at ", said, StringComparison.Ordinal);
        Assert.Empty(_sandbox.Processes());
        Assert.False(Directory.Exists(_sandbox.Folder));
    }

    [Theory]
    [InlineData("kind: [", "is not a valid manifest: Line")]
    [InlineData("- a\n- b", "is not a valid manifest: A document is not a mapping.")]
    [InlineData("? { a: b }\n: c", "is not a valid manifest: Keys must be strings.")]
    [InlineData("kind: KvCluster", "each document needs apiVersion, kind and metadata.name")]
    public async Task An_invalid_manifest_file_is_reported_before_startup(string text, string expected)
    {
        (int code, string said) = await _sandbox.RunAsync("up", _sandbox.Write("bad.yaml", text));

        Assert.Equal(1, code);
        Assert.Contains(expected, said, StringComparison.Ordinal);
        Assert.DoesNotContain("API server", said, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_sandbox.Folder));
    }

    [Fact]
    public async Task Unknown_arguments_and_missing_files_are_reported()
    {
        (int code, string said) = await _sandbox.RunAsync("up", "--detached");
        Assert.Equal(1, code);
        Assert.Contains("--detached", said, StringComparison.Ordinal);

        (code, said) = await _sandbox.RunAsync("upp");
        Assert.Equal(1, code);
        Assert.Contains("upp", said, StringComparison.Ordinal);

        (code, said) = await _sandbox.RunAsync("up", _sandbox.PathOf("nothing.yaml"));
        Assert.Equal(1, code);
        Assert.Contains("Manifest file not found", said, StringComparison.Ordinal);

        (code, said) = await _sandbox.RunAsync("up", "--operator", _sandbox.PathOf("nothing"));
        Assert.Equal(1, code);
        Assert.Contains("Operator executable not found", said, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_folder_that_is_not_a_sandbox_is_left_unchanged()
    {
        Directory.CreateDirectory(_sandbox.Folder);
        string precious = Path.Combine(_sandbox.Folder, "thesis.txt");
        await File.WriteAllTextAsync(precious, "all of it");

        (int up, string said) = await _sandbox.RunAsync("up");
        (int detached, _) = await _sandbox.RunAsync("up", "--detach");
        (int down, string gone) = await _sandbox.RunAsync("down");

        Assert.Equal((1, 1, 0), (up, detached, down));
        Assert.Contains("contains files that are not from a sandbox", said, StringComparison.Ordinal);
        Assert.Contains("There is no sandbox in", gone, StringComparison.Ordinal);
        Assert.Equal("all of it", await File.ReadAllTextAsync(precious));
    }

    public void Dispose() => _sandbox.Dispose();

    private Task<(int Code, string Output)> UpAsync() =>
        _sandbox.RunAsync("up", "--detach", _sandbox.Write("solo.yaml", SandboxProgram.OneMember));

    /// <summary>Kills the sandbox's main process and returns the remaining ones.</summary>
    private IReadOnlyList<int> KillOwner()
    {
        int owner = int.Parse(
            File.ReadAllText(Path.Combine(_sandbox.Folder, "pid")), CultureInfo.InvariantCulture);
        using var process = Process.GetProcessById(owner);
        process.Kill();
        process.WaitForExit();
        return [.. _sandbox.Processes().Where(each => each != owner)];
    }
}
