using Kv.Server.Pacing;
using Kv.Testing;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Maintenance;

public sealed class YieldingLaneTests
{
    [Fact]
    public void A_busy_lane_pauses_for_a_fifth_of_the_time()
    {
        var time = new ManualTime();
        var lane = new YieldingLane(new InlineLane(), time, time.Advance);
        for (int step = 0; step < 80; step++)
            lane.Post(() => time.Advance(TimeSpan.FromMilliseconds(1)));

        Assert.Equal(TimeSpan.FromMilliseconds(100), time.Elapsed);
    }
}
