using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>The data has one history through every restore, reinstall and switchover. <see cref="SiteStorm"/> has the
/// tasks, and <see cref="SiteStormChecks"/> has the promises.</summary>
public sealed class SiteStormTests
{
    [Theory]
    [Seeds(200, Few = 10)]
    public Task One_site_takes_writes_no_write_vanishes_and_the_past_restores(int seed) => RunAsync(seed);

    [Theory]
    [InlineData(493857)] // Two clusters in a row begin empty, and take no write.
    [InlineData(495333)]
    [InlineData(810645)]
    [InlineData(494494)] // The owner changes, and the cluster is then restored from the other site's archive.
    [InlineData(494530)]
    [InlineData(494391)] // Retention deletes the timeline with the link to an earlier life.
    [InlineData(495082)]
    [InlineData(494497)] // Retention deletes the timeline with the promotion.
    [InlineData(495099)] // Retention deletes the timeline that a standby holds.
    public Task The_lives_of_a_site_stay_linked_in_rare_sequences(int seed) => RunAsync(seed);

    private static async Task RunAsync(int seed)
    {
        await using var storm = new SiteStorm(seed);

        Exception? failure = await Record.ExceptionAsync(() => storm.RunAsync(steps: 12));

        Assert.True(failure is null, $"{failure}\n{storm.Story}");
    }
}
