using System.Text.Json;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;
using Kv.Testing;

namespace Kv.Interop.Tests.Files;

/// <summary>Starts on data directories with one kind of damage each. If no acknowledged write can be missing, kv-node
/// must serve the recorded contents. Otherwise it must exit and name the damage. It must never serve a partial history,
/// as etcd does in some of these cases.</summary>
public sealed class DamagedDirectoryTests
{
    private static readonly string[] Versions = ["3.5.30", "3.7.1"];

    /// <summary>Cases in which kv-node must exit, with the file and location that its message must name.</summary>
    private static readonly (string Name, string[] Says)[] Stops =
    [
        ("db-flip-element-pos", ["member/snap/db", "page "]),
        ("db-flip-page-flags", ["member/snap/db", "page "]),
        ("db-meta-both", ["member/snap/db", "meta"]),
        ("db-missing", ["member/snap/db"]),
        ("wal-zero-tail-sector", ["member/wal", "are missing"]),
        ("db-truncated", ["member/snap/db"]),
        ("wal-flip-entry", ["0000000000000000-0000000000000000.wal"]),
        ("wal-flip-last-entry", ["0000000000000000-0000000000000000.wal"]),
        ("wal-flip-length", ["0000000000000000-0000000000000000.wal"]),
        ("wal-missing", ["member/wal"]),
        ("wal-zero-middle-sector", ["0000000000000000-0000000000000000.wal"]),
    ];

    /// <summary>Cases in which kv-node must serve, with the expected recording: the case's own or the undamaged one. A
    /// flipped bit in a value is undetectable because the database file has no checksums. Data after a torn write was
    /// never acknowledged.</summary>
    private static readonly (string Name, string State)[] Serves =
    [
        ("none", "none"),
        ("db-flip-value", "db-flip-value"),
        ("db-flip-value-byte", "db-flip-value-byte"),
        ("db-meta0", "none"),
        ("db-meta1", "none"),
        ("snap-flip-newest", "none"),
        ("snap-missing-all", "none"),
        ("wal-torn-length", "wal-torn-length"),
        ("wal-torn-tail", "wal-torn-tail"),
    ];

    public static TheoryData<string, string, string[]> Stopping =>
        [.. Versions.SelectMany(version => Stops.Select(row => (version, row.Name, row.Says)))];

    public static TheoryData<string, string, string> Serving =>
        [.. Versions.SelectMany(version => Serves.Select(row => (version, row.Name, row.State)))];

    [Theory]
    [MemberData(nameof(Stopping))]
    public async Task KvNode_exits_and_reports_the_damage(string version, string name, string[] says)
    {
        using var directory = new RecordedDirectory($"{version}-damaged-{name}");
        await using NodeProcess node = await NodeProcess.StartToFailAsync(NodeProgram.Ours, directory.Settings);

        Assert.True(node.ExitCode is > 0 and < 128, $"exit {node.ExitCode}\n{node.Output}");
        Assert.All(says, part => Assert.Contains(part, node.Output, StringComparison.Ordinal));
        Assert.DoesNotContain("Unhandled exception", node.Output, StringComparison.Ordinal);
    }

    [Theory]
    [MemberData(nameof(Serving))]
    public Task KvNode_serves_the_intact_data(string version, string name, string state) =>
        ServeAsync(NodeProgram.Ours, version, name, state);

    /// <summary>Validates the comparison against etcd.</summary>
    [Theory]
    [InlineData("none")]
    [InlineData("db-flip-value")]
    [InlineData("db-meta0")]
    [InlineData("wal-torn-tail")]
    [OutsideGate(OutsideGateAttribute.TestsTheHarness)]
    public Task Etcd_serves_as_recorded(string name) =>
        ServeAsync(NodeProgram.Etcd35, "3.5.30", name, name);

    [Fact]
    public void Every_damaged_fixture_has_an_expected_outcome()
    {
        string[] named = [.. Stops.Select(row => row.Name), .. Serves.Select(row => row.Name)];
        string[] archived =
        [
            .. Fixture.Archives
                .Where(archive => archive.StartsWith("3.5.30-damaged-", StringComparison.Ordinal))
                .Select(archive => archive["3.5.30-damaged-".Length..]),
        ];

        Assert.NotEmpty(archived);
        Assert.Empty(archived.Except(named));
    }

    private static async Task ServeAsync(NodeProgram program, string version, string name, string state)
    {
        using JsonDocument json = Fixture.Json($"{version}-damaged-expected");
        var recorded = new RecordedState(json.RootElement.GetProperty("cases").GetProperty(state).GetProperty("state"));

        // The undamaged case uses the archive from which the damaged ones were made.
        string archive = name == "none" ? $"{version}-killed" : $"{version}-damaged-{name}";
        using var directory = new RecordedDirectory(archive);
        await using NodeProcess node = await NodeProcess.StartAsync(program, directory.Settings);
        using var client = new ApiClient(node.Url);
        NodeStateDump dump = await NodeStateDump.TakeAsync(client, recorded.Hashes, recorded.Dumps);

        dump.MustContain(recorded.Picture(), $"{archive} in {program}");
    }
}
