using Etcdserverpb;
using Google.Protobuf;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

public sealed class RangeStreamTests
{
    /// <summary>The streamed messages must add up to the unary response, even while the store changes. That includes
    /// the header's revision, so a client that lists and then watches from the next revision misses nothing.</summary>
    [Theory]
    [Seeds(40)]
    public void Streamed_messages_merge_into_the_full_range_response(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        for (int number = 0; number < 300; number++)
            harness.Put($"k{random.Next(200)}", new string('v', random.Next(100)));
        var request = new RangeRequest
        {
            Key = "k".Bytes(),
            RangeEnd = random.Next(4) == 0 ? ByteString.Empty : "k8".Bytes(),
            Limit = random.Next(2) == 0 ? 0 : random.Next(250),
            Revision = random.Next(2) == 0 ? 0 : random.Next(100, 200),
            KeysOnly = random.Next(3) == 0,
            CountOnly = random.Next(6) == 0,
            SortTarget = (RangeRequest.Types.SortTarget)(random.Next(2) == 0 ? 0 : random.Next(1, 5)),
        };
        RangeResponse expected = harness.Range(request).Reply!;
        RangeStream stream = harness.Store.OpenStream(request.ToByteArray(), random.Next(100, 5000));
        var all = new RangeResponse();
        int messages = 0;
        while (!stream.IsDone)
        {
            using RangeReply reply = stream.Next(StoreHarness.Header);
            RangeResponse part = RangeStreamResponse.Parser.ParseFrom(StoreHarness.Copy(reply, 77)).RangeResponse;
            Assert.Equal(stream.IsDone, part.Header is not null);
            Assert.True(stream.IsDone || (!part.More && part.Count == 0));
            all.MergeFrom(part);
            messages++;
            harness.Put($"k{random.Next(200)}", "new");
            if (messages == 1)
                Assert.InRange(part.Kvs.Count, 0, 10);
        }

        Assert.Equal(expected, all);
    }

    /// <summary>A key's immediate successor is the same key with a zero byte appended.</summary>
    [Fact]
    public void Adjacent_keys_are_not_skipped()
    {
        const int Keys = 100;
        using var harness = new StoreHarness();
        for (int zeros = 0; zeros < Keys; zeros++)
            harness.Put("k" + new string('\0', zeros));
        RangeStream stream = harness.Store.OpenStream(Some.Range("k", "l").ToByteArray(), 1000);
        var lengths = new List<int>();
        while (!stream.IsDone)
        {
            using RangeReply reply = stream.Next(StoreHarness.Header);
            RangeResponse part = RangeStreamResponse.Parser.ParseFrom(StoreHarness.Copy(reply, 77)).RangeResponse;
            lengths.AddRange(part.Kvs.Select(keyValue => keyValue.Key.Length));
        }

        Assert.Equal(Enumerable.Range(1, Keys), lengths);
    }

    [Fact]
    public void A_stream_ends_when_its_revision_is_compacted()
    {
        using var harness = new StoreHarness();
        for (int number = 0; number < 100; number++)
            harness.Put($"k{number}");
        RangeStream stream = harness.Store.OpenStream(Some.Range("k", "l").ToByteArray(), 1000);
        using (RangeReply first = stream.Next(StoreHarness.Header))
            Assert.Equal(KvError.None, first.Error);
        harness.Put("k");
        harness.Apply(new CompactionRequest { Revision = harness.Store.CurrentRevision });

        using RangeReply second = stream.Next(StoreHarness.Header);
        Assert.Equal(KvError.Compacted, second.Error);
        Assert.True(stream.IsDone);
    }
}
