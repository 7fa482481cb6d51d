using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class CompactionHashTests
{
    [Theory]
    [Seeds(12)]
    public void Remembered_checksums_give_the_hash_of_etcd_in_every_compaction(int seed)
    {
        var random = new Random(seed);
        using var harness = new StoreHarness(seed);
        var model = new NaiveStore();
        for (int round = 0; round < 32; round++)
        {
            for (int writes = random.Next(1, 12); writes > 0; writes--)
                Apply(RandomWrite(random));
            if (random.Next(8) == 0 && model.Current > model.Compacted + 2)
            {
                // The second of these must wait for the first. It still has a hash, because compactions often wait
                // while clients write, and the members would otherwise compare nothing.
                Apply(new CompactionRequest { Revision = Math.Max(model.Compacted, 0) + 1 });
                Apply(new CompactionRequest { Revision = model.Compacted + 1 });
                harness.Settle();
                Assert.Equal(
                    NaiveHash.InPassing(model, model.Compacted - 1, model.Compacted),
                    harness.Store.CompactionHashes[^1]);
            }

            long previous = model.Compacted;
            Apply(Some.Put("last"));
            Apply(new CompactionRequest { Revision = random.NextInt64(Math.Max(previous, 0), model.Current) + 1 });
            harness.Settle();

            Assert.Equal(KvError.None, harness.Store.HashKv(model.Compacted, out KeyValueHash hash));
            Assert.Equal(NaiveHash.InPassing(model, previous, model.Compacted), hash);
        }

        void Apply(IMessage request) => Assert.Equal(model.Apply(request).Error, harness.Apply(request).Error);
    }

    private static IMessage RandomWrite(Random random)
    {
        string key = $"{random.Next(12)}".PadRight(random.Next(4) == 0 ? 600 : 2, 'k');
        int bytes = random.Next(3) == 0 ? 20_000 : random.Next(1000);
        return random.Next(4) == 0 ? Some.Delete(key) : Some.Put(key, new string((char)random.Next('a', 'z'), bytes));
    }
}
