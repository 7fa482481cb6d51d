using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class MvccModelTests
{
    /// <summary>Sends the same requests to the store and a naive model, with random commits, compactions and restarts
    /// in between. Responses and errors must match.</summary>
    [Theory]
    [Seeds(60)]
    public void Responses_match_a_naive_model(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        harness.Leases.Known.Add(RandomRequests.Lease);
        var model = new NaiveStore { Leases = { RandomRequests.Lease } };
        var requests = new RandomRequests(random, keys: random.Next(1, 40));

        for (int step = 0; step < 150; step++)
        {
            IMessage request = requests.Next(model.Current, model.Compacted);
            bool isAwaited = random.Next(4) != 0;
            (KvError expected, IMessage? expectedReply) = model.Apply(request);
            (KvError actual, IMessage? reply) = harness.Apply(request, isAwaited && request is not CompactionRequest);
            Assert.True(expected == actual, $"{request}: expected {expected}, got {actual}");
            if (reply is not null)
                Assert.Equal(expectedReply, reply);

            Assert.Equal(model.Current, harness.Store.CurrentRevision);
            Assert.Equal(model.Compacted, harness.Store.CompactRevision);
            for (int read = 0; read < 3; read++)
                CheckRange(harness, model, requests.Range(model.Current), random);
            LetTimePass(harness, random);
        }
    }

    private static void CheckRange(StoreHarness harness, NaiveStore model, RangeRequest request, Random random)
    {
        (KvError expected, RangeResponse? expectedReply) = model.Range(request);
        (KvError actual, RangeResponse? reply) = harness.Range(request, pieceBytes: random.Next(1, 100));
        Assert.True(expected == actual, $"{request}: expected {expected}, got {actual}");
        Assert.True(Equals(expectedReply, reply), $"{request}:\nexpected {expectedReply}\ngot      {reply}");
    }

    private static void LetTimePass(StoreHarness harness, Random random)
    {
        switch (random.Next(12))
        {
            case 0:
                harness.Tick();
                break;
            case < 4:
                harness.CommitLane.RunOne();
                break;
            case < 8:
                harness.CompactionLane.RunOne();
                break;
            case 8 when random.Next(3) == 0:
                harness.Settle();
                break;
            case 9 when random.Next(3) == 0:
                harness.Restart();
                break;
        }
    }
}
