using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class StoreCrashTests
{
    private const int EntryCount = 60;

    /// <summary>After a power failure at any point, the store must reflect exactly the entries up to its consistent
    /// index. That index must cover everything reported as durable. Applying the rest of the log must give the correct
    /// final state.</summary>
    [Theory]
    [Seeds(120)]
    public void A_crash_leaves_the_effect_of_a_prefix_of_the_log(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        List<IMessage> log = MakeLog(random);
        using var harness = new StoreHarness(disk);
        ulong promised = Play(harness, disk, log, random);
        disk.Crash();
        harness.Backend.Dispose();
        harness.Open();

        Assert.InRange(harness.Index, promised, (ulong)log.Count);
        NaiveStore model = Replay(log, (int)harness.Index);
        CheckEqual(harness, model);

        for (int index = (int)harness.Index; index < log.Count; index++)
            harness.Apply(log[index]);
        harness.Settle();
        harness.Restart();
        model = Replay(log, log.Count);
        CheckEqual(harness, model);
        Assert.Equal((ulong)log.Count, harness.Index);
        harness.Store.HashKv(0, out KeyValueHash hash);
        Assert.Equal(NaiveHash.At(model, model.Compacted, model.Current), hash);
    }

    private static List<IMessage> MakeLog(Random random)
    {
        var model = new NaiveStore();
        var requests = new RandomRequests(random, keys: 15);
        var log = new List<IMessage>();
        for (int count = 0; count < EntryCount; count++)
        {
            log.Add(requests.Next(model.Current, model.Compacted));
            model.Apply(log[^1]);
        }

        return log;
    }

    // Applies entries until the crash. Returns the last index that was reported as durable.
    private static ulong Play(StoreHarness harness, SimulatedDisk disk, List<IMessage> log, Random random)
    {
        ulong promised = 0;
        disk.CrashAtOperation = disk.OperationCount + random.Next(1, 120);
        try
        {
            foreach (IMessage request in log)
            {
                harness.Apply(request);
                ulong index = harness.Index;
                if (random.Next(5) == 0)
                    harness.Backend.ForceCommit(() => promised = index);
                else if (random.Next(4) == 0)
                    harness.Tick();
                for (int turns = random.Next(3); turns > 0; turns--)
                    _ = harness.CommitLane.RunOne() | harness.CompactionLane.RunOne();
            }

            harness.Settle();
        }
        catch (SimulatedCrashException)
        {
            // The expected crash.
        }

        return promised;
    }

    private static NaiveStore Replay(List<IMessage> log, int count)
    {
        var model = new NaiveStore();
        foreach (IMessage request in log.Take(count))
            model.Apply(request);
        return model;
    }

    private static void CheckEqual(StoreHarness harness, NaiveStore model)
    {
        Assert.Equal(model.Current, harness.Store.CurrentRevision);
        Assert.Equal(model.Compacted, harness.Store.CompactRevision);
        for (long revision = Math.Max(model.Compacted, 1); revision <= model.Current; revision++)
        {
            var all = new RangeRequest { Key = "\0".Bytes(), RangeEnd = "\0".Bytes(), Revision = revision };
            Assert.Equal(model.Range(all), harness.Range(all));
        }
    }
}
