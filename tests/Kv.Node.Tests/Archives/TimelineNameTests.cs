using Kv.Backup;
using Kv.Primitives;

namespace Kv.Node.Tests.Archives;

/// <summary>A timeline's number means nothing to a person who must choose one.</summary>
public sealed class TimelineNameTests
{
    [Fact]
    public async Task An_error_lists_each_timeline_with_its_origin_and_its_times()
    {
        await using var group = new SiteGroup();
        Site site = await group.AddSourceAsync();
        string first = site.ClusterId;
        await group.RestoreTimelineAsync(site, timeline: 1);
        await site.InstallAsync();
        await group.PassAsync();

        CommandFailedException failure = await Assert.ThrowsAsync<CommandFailedException>(
            () => site.ReplayAsync(site.World.Folder, new RestoreTarget { Timeline = 9 }));

        Assert.Matches(
            $@"timeline 3 [^;]*\(began empty\) reaches from 20.*timeline 2 [^;]*\(restored from {first}\) reaches",
            failure.Message);
    }
}
