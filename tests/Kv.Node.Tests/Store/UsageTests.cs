using System.Text;
using Etcdserverpb;
using Kv.Files;
using Kv.Store;
using Kv.Testing;
using Mvccpb;

namespace Kv.Node.Tests.Store;

public sealed class UsageTests
{
    private static readonly PrefixRule Rule = new(Depth: 2);

    /// <summary>There are enough keys for leaves to split and merge, and for branches above them.</summary>
    [Theory]
    [Seeds(30, Few = 10)]
    public void The_counters_equal_a_full_scan(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        harness.Leases.Known.Add(RandomRequests.Lease);
        var requests = new RandomRequests(random, keys: 20);
        string Prefix() => $"/t{random.Next(4)}/{random.Next(6)}/";
        RequestOp Put(int number) =>
            Some.Op(Some.Put($"{Prefix()}{random.Next(99)}-{number}", new string('v', random.Next(60))));

        for (int step = 0; step < 60; step++)
        {
            MvccStore store = harness.Store;
            switch (random.Next(10))
            {
                case < 4:
                    harness.Apply(Some.Txn(Enumerable.Range(0, random.Next(60)).Select(Put)));
                    break;
                case 4 when Prefix()[..random.Next(3, 7)] is var prefix:
                    harness.Apply(Some.Delete(prefix, prefix + "~"));
                    break;
                case 5:
                    harness.Apply(new CompactionRequest { Revision = store.CurrentRevision - random.Next(4) });
                    break;
                case 6:
                    Reload(harness, disk, asSnapshot: random.Next(2) == 0 ? $"/data/{step}" : null);
                    break;
                case 7:
                    store.DeleteKeys(Scan(store).Select(each => each.Key).Distinct().Where(_ => random.Next(9) == 0)
                        .Order(StringComparer.Ordinal).Select(Encoding.Latin1.GetBytes)); // as a lease that ends
                    harness.Apply(Some.Put("after"));
                    break;
                default:
                    harness.Apply(requests.Next(store.CurrentRevision, store.CompactRevision));
                    break;
            }

            harness.Settle();
            MustEqualScan(harness.Store, rowsMax: random.Next(1, 40));
        }
    }

    [Theory]
    [InlineData("/registry/pods/default/a", "/registry/ /registry/pods/")]
    [InlineData("/registry/minions/a", "/registry/ /registry/minions/")]
    [InlineData("/registry/a.io/things/default/a", "/registry/ /registry/a.io/ /registry/a.io/things/")]
    [InlineData("/t/registry/a.io/things/a", "/t/ /t/registry/ /t/registry/a.io/ /t/registry/a.io/things/")]
    [InlineData("a/b/c/d", "a/ a/b/")]
    [InlineData("/a/b", "/a/")]
    [InlineData("/a", "")]
    public void The_types_of_Kubernetes_are_prefixes(string key, string prefixes)
    {
        int[] lengths = new int[PrefixRule.LevelsMax];

        int count = Rule.Split(key.Bytes().Span, lengths, out _);

        Assert.Equal(prefixes, string.Join(' ', lengths.Take(count).Select(length => key[..length])));
    }

    [Fact]
    public void Many_prefixes_hide_neither_a_large_one_nor_a_small_type()
    {
        using var harness = new StoreHarness();
        foreach (string first in (string[])["/a/", "/z"])
        {
            foreach (int[] numbers in Enumerable.Range(0, 6000).Chunk(100))
                harness.Apply(Some.Txn(numbers.Select(each => Some.Op(Some.Put($"{first}{each}/x/k")))));
        }

        harness.Put("/registry/pods/a", new string('v', 50));
        harness.Put("/z9999/large/k", new string('v', 5000));

        string[] rows = [.. harness.Store.Usage.Divide([], Rule, 200).Select(each => TextOf(each.Prefix.Span))];

        Assert.InRange(rows.Length, 3, 200);
        Assert.Contains("/registry/pods/", rows);
        Assert.Contains("/z9999/large/", rows);
    }

    [Fact]
    public void Writes_count_under_the_longest_reported_prefix()
    {
        using var harness = new StoreHarness();
        byte[][] prefixes = [[], [.. "/a/"u8], [.. "/a/b/"u8]];
        harness.Store.Writes.Follow(Rule, prefixes);

        foreach (string key in (string[])["/a/b/1", "/a/b/2", "/a/c/1", "x"])
            harness.Put(key);
        harness.Apply(Some.Delete("/a/b/", "/a/b0"));

        Assert.Equal([1, 1, 4], harness.Store.Writes.Follow(Rule, prefixes));
        Assert.Equal([4], harness.Store.Writes.Follow(Rule, prefixes[2..]));
    }

    private static string TextOf(ReadOnlySpan<byte> bytes) => Encoding.Latin1.GetString(bytes);

    private static void Reload(StoreHarness harness, SimulatedDisk disk, string? asSnapshot)
    {
        harness.Restart();
        if (asSnapshot is null)
            return;
        using (var read = harness.Backend.BeginRead())
        using (var file = disk.Open(asSnapshot, FileAccessMode.Create))
        {
            byte[] bytes = new byte[read.Bytes];
            for (int offset = 0; offset < bytes.Length;)
                offset += read.ReadSnapshot(offset, bytes.AsSpan(offset));
            file.Write(0, bytes);
        }

        harness.Put("replaced by the snapshot");
        harness.Store.Restore(harness.Backend.OpenOther(disk, asSnapshot));
        MustEqualScan(harness.Store, rowsMax: 200);
        harness.Settle();
        harness.Restart(asSnapshot);
    }

    private static void MustEqualScan(MvccStore store, int rowsMax)
    {
        IReadOnlyList<PrefixUsage> rows = store.Usage.Divide([], Rule, rowsMax);
        string[] listed = [.. rows.Select(each => TextOf(each.Prefix.Span))];
        Dictionary<string, KeyUsage> expected = [];
        foreach (var key in Scan(store).GroupBy(each => each.Key))
        {
            (long live, long keys) = key.Last().IsDelete ? (0, 0) : (key.Last().Bytes, 1);
            string prefix = listed.Where(each => key.Key.StartsWith(each, StringComparison.Ordinal)).Max() ?? "missing";
            expected[prefix] = expected.GetValueOrDefault(prefix)
                .Plus(new(keys, live, key.Count() - keys, key.Sum(each => each.Bytes) - live));
        }

        Assert.InRange(rows.Count, 0, rowsMax);
        Assert.Equal(expected, rows.ToDictionary(each => TextOf(each.Prefix.Span), each => each.Usage));
    }

    // Reads every row of the file, in the order of the revisions.
    private static List<(string Key, bool IsDelete, long Bytes)> Scan(MvccStore store)
    {
        var rows = new RowList();
        for (long next = 1; next <= store.CurrentRevision;)
            next = store.ReadChanges(next, int.MaxValue, int.MaxValue, rows);
        return rows.All;
    }

    private sealed class RowList : IHistorySink
    {
        public List<(string Key, bool IsDelete, long Bytes)> All { get; } = [];

        public bool Wants(ReadOnlySpan<byte> key) => true;

        public void Add(in Change change) => All.Add((
            TextOf(change.Key.Span),
            change.IsDelete,
            change.Key.Length + KeyValue.Parser.ParseFrom(change.KeyValue.Span).Value.Length));
    }
}
