using Kv.Testing;

namespace Kv.Node.Tests.Watching;

public sealed class WatchModelTests
{
    /// <summary>Each watcher must receive every change in its range exactly once, in order, with each revision's events
    /// together. No event may follow events or a progress notification whose header covered its revision. If the next
    /// revision is compacted, the watcher must be notified of that instead.</summary>
    [Theory]
    [Seeds(25)]
    public void Every_watcher_receives_each_event_once_and_in_order(int seed)
    {
        using var world = new WatchHarness(seed);
        for (int round = 0; round < 3; round++)
        {
            world.Run(400);
            world.Settle();
        }
    }

    /// <summary>The same test with the real store and page file, whose commits and compactions run at random times.
    /// </summary>
    [Theory]
    [Seeds(8)]
    public void Watches_on_the_real_store_match_the_model(int seed)
    {
        using var world = new WatchHarness(seed, isReal: true);
        for (int round = 0; round < 2; round++)
        {
            world.Run(400);
            world.Settle();
        }
    }

    /// <summary>Checks that the random runs have real activity, so that the checks above do not pass trivially.
    /// </summary>
    [Fact]
    public void Random_runs_cover_enough_watch_activity()
    {
        WatchHarness[] worlds = [.. Enumerable.Range(1, 5).Select(seed => new WatchHarness(seed))];
        foreach (WatchHarness world in worlds)
        {
            world.Run(600);
            world.Settle();
        }

        Assert.InRange(worlds.Sum(world => world.Told), 1000, long.MaxValue);
        Assert.InRange(worlds.Sum(world => world.Lost), 5, int.MaxValue);
        Assert.InRange(worlds.Sum(world => world.ProgressHeard), 10, int.MaxValue);
    }
}
