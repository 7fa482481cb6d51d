using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>The data has one history through every restore, reinstall and switchover. <see cref="SiteStorm"/> has the
/// tasks, and <see cref="SiteStormChecks"/> has the promises.</summary>
public sealed class SiteStormTests
{
    [Theory]
    [Seeds(200, Few = 10)]
    public async Task One_site_takes_writes_no_write_vanishes_and_the_past_restores(int seed)
    {
        await using var storm = new SiteStorm(seed);

        Exception? failure = await Record.ExceptionAsync(() => storm.RunAsync(steps: 12));

        Assert.True(failure is null, $"{failure}\n{storm.Story}");
    }
}
