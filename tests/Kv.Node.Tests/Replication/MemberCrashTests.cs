using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>Acknowledged writes must survive any crash.</summary>
public sealed class MemberCrashTests
{
    private const int Puts = 60;

    /// <summary>Repeatedly cuts the power at a random disk operation, with unsynced sectors randomly lost, kept or
    /// torn. Each time, the member must restart with every acknowledged put and continue at the next revision.
    /// </summary>
    [Theory]
    [Seeds(40)]
    public void Acknowledged_writes_survive_every_crash(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        var acknowledged = new Dictionary<string, (string Value, long Revision)>(StringComparer.Ordinal);
        for (int life = 0; life < 6; life++)
        {
            Live(disk, random, acknowledged, life);
            disk.CrashAtOperation = null;
            disk.Crash();
        }

        using var last = SteppedMember.Start(disk);
        foreach ((string key, (string value, long revision)) in acknowledged)
        {
            string? found = last.Get(key);
            Assert.True(found == value, $"{key}: acknowledged '{value}' at {revision}, found '{found}'");
        }
    }

    /// <summary>Checks that crashes actually interrupt the workload. Otherwise the test above would prove nothing.
    /// </summary>
    [Fact]
    public void Injected_crashes_interrupt_the_workload()
    {
        int crashed = 0;
        for (int seed = 1; seed <= 10; seed++)
        {
            var random = new Random(seed);
            using var disk = new SimulatedDisk(random);
            var acknowledged = new Dictionary<string, (string Value, long Revision)>(StringComparer.Ordinal);
            if (Live(disk, random, acknowledged, life: 0) && acknowledged.Count is > 0 and < Puts)
                crashed++;
        }

        Assert.True(crashed >= 3, $"Only {crashed} of 10 lives were cut short in the middle.");
    }

    // Runs the member once and returns whether it crashed.
    private static bool Live(
        SimulatedDisk disk, Random random, Dictionary<string, (string Value, long Revision)> acknowledged, int life)
    {
        disk.CrashAtOperation = disk.OperationCount + random.Next(1, 250);
        string pending = "";
        try
        {
            using var member = SteppedMember.Start(disk);
            foreach ((string key, (string value, long _)) in acknowledged)
                Assert.Equal(value, member.Get(key));

            long last = member.Store.Kv.CurrentRevision;
            for (int put = 0; put < Puts; put++)
            {
                string key = $"key{random.Next(20)}";
                string value = $"{life}.{put}";
                pending = key;
                acknowledged.Remove(key);
                long revision = member.Put(key, value);
                Assert.Equal(++last, revision);
                acknowledged[key] = (value, revision);
                if (random.Next(10) == 0)
                    member.Commit();
            }

            return false;
        }
        catch (Exception end) when (disk.IsOff && end is (SimulatedCrashException or IOException))
        {
            // The last put was not acknowledged, so it may or may not have been applied.
            acknowledged.Remove(pending);
            return true;
        }
    }
}
