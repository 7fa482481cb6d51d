using Kv.Server.Leases;
using Kv.Testing;

namespace Kv.Node.Tests.Leases;

public sealed class LeaseClockTests
{
    [Theory]
    [InlineData(200, 21_000)]
    [InlineData(500, 21_000)]
    [InlineData(10_500, 3_000)]
    public void Lease_time_slows_down_only_while_probes_are_late(int probeMilliseconds, int expectedMilliseconds)
    {
        var time = new ManualTime();
        var clock = new LeaseClock(time);
        long start = clock.GetTimestamp();

        for (int passed = 0; passed < 21_000; passed += probeMilliseconds)
        {
            time.Advance(TimeSpan.FromMilliseconds(probeMilliseconds));
            long before = clock.GetTimestamp();
            clock.OnProbe();
            Assert.Equal(before, clock.GetTimestamp());
        }

        Assert.Equal(TimeSpan.FromMilliseconds(expectedMilliseconds), clock.GetElapsedTime(start));
    }
}
