extern alias plugin;

using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Recording;
using Kv.Operator.Tests.Plugin;
using Kv.Testing;
using plugin::Kv.Operator.Problems;

namespace Kv.Operator.Tests.Reconciling;

/// <summary>Users alert on the reasons listed in docs/troubleshooting.md. Each listed reason must occur in a simulated
/// world, and no other reason may occur.</summary>
[Quick]
public sealed partial class ReasonTests
{
    private static readonly Lazy<Task<Harness[]>> Worlds = new(RunAsync);

    [Fact]
    public async Task Every_documented_reason_occurs_in_some_scenario()
    {
        HashSet<(string, string)> given = await GivenAsync();

        IEnumerable<(string, string)> missing = Documented().Where(each => !given.Contains(each));

        Assert.Empty(missing);
    }

    [Fact]
    public async Task Every_reason_that_is_given_is_documented()
    {
        HashSet<(string, string)> documented = [.. Documented()];

        IEnumerable<(string, string)> unknown = (await GivenAsync()).Where(each => !documented.Contains(each) &&
            !(each.Item1 == "Open" && ExposureTests.IsDocumented(each.Item2)) &&
            !(each.Item1 is "ArchiveReady" or "ArchiveVerified" && Rows(each.Item1).Contains(each.Item2)) &&
            !(each.Item1 is "Following" or "Promotable" or "SourceNotified" &&
                Rows(each.Item1).Contains(each.Item2)) &&
            !(each.Item1 == "Ready" && documented.Contains(("Progressing", each.Item2))));

        Assert.Empty(unknown);
    }

    [Fact]
    public async Task Every_action_and_obstacle_emits_an_event_in_some_scenario()
    {
        IEnumerable<string> actions = typeof(ClusterAction).GetNestedTypes()
            .Except([typeof(ClusterAction.Nothing), typeof(ClusterAction.Wait), typeof(ClusterAction.Blocked)])
            .Select(type => EventReasons.Of((ClusterAction)RuntimeHelpers.GetUninitializedObject(type)));
        HashSet<string> reported =
            [.. (await Worlds.Value).SelectMany(world => world.Events).Select(line => line.Split(' ')[1])];

        Assert.DoesNotContain(actions.Concat(Enum.GetNames<BlockReason>()), each => !reported.Contains(each));
    }

    [Fact]
    public async Task The_scenarios_produce_exactly_the_documented_phases()
    {
        IEnumerable<string> documented = Rows("Progressing").Where(each => each is not ("AllAsWanted" or "QuorumLost"))
            .Concat(["Running", "Blocked", "Unavailable", "Invalid"]);

        Assert.Equal(
            documented.Order(StringComparer.Ordinal),
            (await Worlds.Value).SelectMany(world => world.Phases).Distinct().Order(StringComparer.Ordinal));
    }

    [Fact]
    public async Task The_plugin_names_the_cause_of_each_fault_and_gives_advice()
    {
        foreach (Harness world in (await Worlds.Value).Where(each => each.Cluster is not null))
        {
            string screen = PluginTests.StatusOf(world.Cluster!, world.Clock.GetUtcNow());
            var fault = world.Cluster!.Status.Conditions!.FirstOrDefault(each =>
                each is { Type: "Degraded", Status: "True" } or { Type: "SpecValid", Status: "False" });

            // PastTests has the messages of several lines.
            if (fault is null || fault.Message.Contains('\n', StringComparison.Ordinal))
                continue;
            Assert.Contains($": {fault.Reason}\n  {fault.Message}\n  What to do ", screen, StringComparison.Ordinal);
        }

        Assert.All(Documented().Where(each => each is ("Degraded", not "AllMembersServe")), each =>
            Assert.NotNull(ReasonAdvice.Find(each.Reason)));
    }

    private static async Task<HashSet<(string Type, string Reason)>> GivenAsync() =>
        [.. (await Worlds.Value).SelectMany(world => world.Reasons).Select(each => (each.Type, each.Reason))];

    private static IEnumerable<(string Type, string Reason)> Documented()
    {
        foreach (string type in new[]
        {
            "Available", "Progressing", "Degraded", "MembersUpdated", "StorageReady", "SpecValid", "Paused", "Adopted",
            "FaultTolerant", "Hibernated",
        })
        {
            foreach (string reason in Rows(type))
                yield return (type, reason);
        }

        yield return ("Ready", "AllAsWanted");
        foreach (string reason in Rows("Stalled"))
            yield return ("Stalled", reason);
        foreach (string obstacle in Enum.GetNames<BlockReason>())
        {
            yield return ("Progressing", obstacle);
            if (obstacle != nameof(BlockReason.InvalidSpec))
                yield return ("Degraded", obstacle);
        }
    }

    /// <summary>The reasons in the row of a condition.</summary>
    private static IEnumerable<string> Rows(string type)
    {
        string row = File.ReadLines(Page()).Single(line => line.StartsWith($"| {type} |", StringComparison.Ordinal));
        return Quoted().Matches(row).Select(match => match.Groups[1].Value);
    }

    private static string Page([CallerFilePath] string test = "") =>
        Path.Combine(Path.GetDirectoryName(test)!, "..", "..", "..", "docs", "troubleshooting.md");

    private static async Task<Harness[]> RunAsync()
    {
        var worlds = new List<Harness>();
        foreach (Scenario scenario in Scenario.All)
        {
            Harness harness = await scenario.PrepareAsync();
            await scenario.RunAsync(harness);
            worlds.Add(harness);
        }

        foreach ((_, Func<Task<Harness>> run) in FailureScenarios.All)
            worlds.Add(await run());
        return [.. worlds];
    }

    [GeneratedRegex("`([A-Za-z]+)`", RegexOptions.CultureInvariant)]
    private static partial Regex Quoted();
}
