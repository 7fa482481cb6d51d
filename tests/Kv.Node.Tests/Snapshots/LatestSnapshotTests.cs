using Kv.Node.Tests.Cli;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

public sealed class LatestSnapshotTests
{
    [Fact]
    public void The_newest_snapshot_before_a_time_is_found_in_any_subfolder()
    {
        using var folder = new TempDirectory();
        string[] arguments =
            ["snapshot", "latest", $"--in=file://{folder["demo"]}", "--before=2026-01-04T01:00:00+01:00"];
        Assert.Equal("""{"count":0}""", NodeCommandsTests.Run(arguments).Output.Trim());

        Directory.CreateDirectory(folder["demo/1f"]);
        string[] oldestFirst = ["b.db", "1f/a.db", "b.db.label", "c.db"];
        foreach ((int index, string name) in oldestFirst.Index())
        {
            File.WriteAllText(folder[$"demo/{name}"], "");
            File.SetLastWriteTimeUtc(
                folder[$"demo/{name}"], new DateTime(2026, 1, 1 + index, 0, 0, 0, DateTimeKind.Utc));
        }

        Assert.Equal(
            $$"""{"count":2,"location":"file://{{folder["demo/1f/a.db"]}}","time":"2026-01-02T00:00:00Z"}""",
            NodeCommandsTests.Run(arguments).Output.Trim());
    }
}
