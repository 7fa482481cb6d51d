using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Store;

namespace Kv.Node.Tests.Store;

/// <summary>Tests reads that hit a damaged page or run out of memory. A failed read must still unregister itself and
/// release its view, or it would block compaction and pin pages.</summary>
public sealed class FailedReadTests
{
    private static readonly (string Name, Action<MvccStore> Read)[] Reads =
    [
        ("one key", store => store.Range(Some.Range("a").ToByteArray(), StoreHarness.Header)),
        ("a range", store => store.Range(Some.Range("a", "c").ToByteArray(), StoreHarness.Header)),
        ("a stream", store => store.OpenStream(Some.Range("a", "c").ToByteArray(), 1000).Next(StoreHarness.Header)),
        ("a transaction", store => store.ReadTxn(
            Some.Txn(["=b", "=a"]).ToByteArray(), StoreHarness.Header, new ResponseBuffer(), out _)),
        ("a key of the past", store => store.TryGetAt("a"u8, 2, out _)),
        ("history", store => store.ReadChanges(2, 10, 1000, new FailingSink())),
    ];

    public static TheoryData<string> Names => [.. Reads.Select(read => read.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void A_failed_read_releases_its_transaction(string name)
    {
        using var harness = new StoreHarness();
        harness.Put("a"); // revision 2
        harness.Put("b"); // revision 3
        harness.Settle();
        StoreFile file = harness.Backend.File;
        var row = new PrunedRows(file, [file.Rows.Read().First()], Finished: null, static () => { });
        harness.Backend.Prune(row);
        harness.Settle();

        Assert.Throws<CorruptDataException>(() => Reads.Single(read => read.Name == name).Read(harness.Store));
        for (int revision = 4; revision < 7; revision++)
        {
            harness.Put("b");
            harness.Apply(new CompactionRequest { Revision = revision });
            harness.Settle();
        }

        Assert.Equal(1, harness.Backend.OpenReadCount);
    }

    private sealed class FailingSink : IHistorySink
    {
        public bool Wants(ReadOnlySpan<byte> key) =>
            throw new CorruptDataException(DamagedPart.Other, "here", "as the test asked");

        public void Add(in Change change) => Assert.Fail("Nothing is wanted.");
    }
}
