using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Store;

/// <summary>Tests replacing a store with a snapshot during commits, compactions and reads.</summary>
public sealed class StoreRestoreTests
{
    private const string OtherPath = "/data/other";
    private static readonly TimeSpan Deadline = Eventually.Deadline;

    /// <summary>Work pending on the old store must finish on the old file or be dropped. It must never affect the new
    /// store.</summary>
    [Theory]
    [Seeds(60)]
    public void Nothing_of_the_old_store_gets_into_the_new_one(int seed)
    {
        var random = new Random(seed);
        using SimulatedDisk disk = StoreHarness.MakeDisk(seed);
        using var harness = new StoreHarness(disk);
        Write(harness, random, 60, "old");
        harness.Settle();
        MakeOther(disk, random, seed, out long revision, out KeyValueHash hash, out long compacted);

        // Leave the old store with queued batches and a compaction at a random stage.
        int committed = 0;
        Write(harness, random, 40, "older");
        harness.Apply(new CompactionRequest { Revision = random.NextInt64(10, harness.Store.CurrentRevision) });
        for (int step = random.Next(30); step > 0; step--)
            Work(harness, random);
        harness.Backend.ForceCommit(() => committed++);
        for (int step = random.Next(5); step > 0; step--)
            Work(harness, random);

        harness.Store.Restore(harness.Backend.OpenOther(disk, OtherPath));
        Assert.Equal(revision, harness.Store.CurrentRevision);
        Assert.Equal(compacted, harness.Store.CompactRevision);
        Assert.Equal(1000UL, harness.Backend.ConsistentIndex);
        AssertHash(harness, hash);
        harness.Settle();
        Assert.Equal(1, committed);
        AssertHash(harness, hash);

        // The new store must work normally.
        harness.Restart(OtherPath);
        AssertHash(harness, hash);
        harness.Put("new", "x");
        Assert.Equal(revision + 1, harness.Store.CurrentRevision);
        harness.Apply(new CompactionRequest { Revision = revision + 1 });
        harness.Settle();
        Assert.True(harness.Store.IsCompactionIdle);
        Assert.Equal(1, harness.Backend.OpenReadCount);
    }

    /// <summary>Each value identifies the store it belongs to. No read, however slow, may see a mix of old and new
    /// values.</summary>
    [Fact]
    public void Readers_see_the_old_store_or_the_new_one()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using var commitLane = new TestLane();
        using var compactionLane = new TestLane();
        using var backend = Backend.Open(disk, StoreHarness.Path, Options(commitLane));
        var store = MvccStore.Open(backend, new FakeLeases(), compactionLane);
        Fill(store, backend, "a0", 100);
        using var stop = new CancellationTokenSource();
        Reader[] readers = [.. Enumerable.Range(0, 3).Select(seed => new Reader(store, seed, stop.Token))];

        for (int round = 1; round <= 25; round++)
        {
            string path = $"/data/{round}";
            string value = $"{(char)('a' + round)}{round}";
            MakeFilled(disk, path, value, 100 + (round * 120));
            store.Compact(store.CurrentRevision - 10);
            backend.SetConsistentIndex(backend.ConsistentIndex + 1, term: 1);
            backend.Tick(TimeSpan.FromSeconds(round));
            store.Restore(backend.OpenOther(disk, path));
        }

        Settle(store, commitLane, compactionLane);
        stop.Cancel();
        foreach (Reader reader in readers)
        {
            reader.Join();
            Assert.Null(reader.Fault);
            Assert.InRange(reader.ReadCount, 1, int.MaxValue);
        }

        commitLane.Drain(Deadline);
        Assert.Null(commitLane.Fault);
        Assert.Null(compactionLane.Fault);
        Assert.Equal(1, backend.OpenReadCount);
    }

    /// <summary>If the store is replaced during a multi-step read, the read continues on the old index and file.
    /// </summary>
    [Fact]
    public void A_read_view_of_the_old_store_is_unchanged_by_a_restore()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using var harness = new StoreHarness(disk);
        for (int number = 0; number < 7; number++)
            harness.Put($"key_{number}");
        Write(harness, new Random(1), 60, "old");
        harness.Apply(new CompactionRequest { Revision = 40 });
        harness.Settle();
        MakeOther(disk, new Random(2), 2, out _, out _, out _);
        var space = new KeySpace(harness.Backend);
        StoreView view = harness.Backend.Hold();
        space.Take(StoreRestore.Run(harness.Backend, view, harness.Leases));
        Backend.Release(view);

        ReadPoint point = space.BeginRead();
        string before = Picture(space, point);
        OpenedStore next = harness.Backend.OpenOther(disk, OtherPath);
        StoreView old = space.Replace(next, StoreRestore.Run(next, next.View, harness.Leases));
        harness.Backend.CloseReplaced(old);
        harness.CommitLane.RunOne();
        Assert.Equal(before, Picture(space, point));
        KeySpace.EndRead(point);
        Assert.Equal(1, harness.Backend.OpenReadCount);

        ReadPoint after = space.BeginRead();
        Assert.NotEqual(before, Picture(space, after));
        KeySpace.EndRead(after);
    }

    [Fact]
    public void A_page_file_that_was_replaced_is_closed_when_its_last_reader_is_done()
    {
        using SimulatedDisk disk = StoreHarness.MakeDisk(1);
        using var harness = new StoreHarness(disk);
        harness.Put("a", "old");
        harness.Settle();
        MakeOther(disk, new Random(1), 1, out _, out _, out _);
        ReadTransaction reader = harness.Backend.BeginRead();
        harness.Store.Restore(harness.Backend.OpenOther(disk, OtherPath));
        harness.Settle();

        using (IFile old = disk.Open(StoreHarness.Path, FileAccessMode.ReadWrite))
            Assert.False(old.TryLock());
        reader.Dispose();
        using (IFile old = disk.Open(StoreHarness.Path, FileAccessMode.ReadWrite))
            Assert.True(old.TryLock());
    }

    // Describes the results of every kind of read at one read point.
    private static string Picture(KeySpace space, ReadPoint point)
    {
        KeyValueHash hash = new StoreHash(space, point, point.Current).Compute(HashSource.File, default);
        var text = new StringBuilder($"{hash}\n");
        foreach (var order in Enum.GetValues<RangeRequest.Types.SortTarget>())
        {
            RangeRequest request = Some.Range("key", "kez");
            request.SortTarget = order;
            request.SortOrder = RangeRequest.Types.SortOrder.Descend;
            text.Append(Read(space, point, request)).Append('\n');
        }

        text.Append(Read(space, point, Some.Range("key", "kez"))).Append('\n');
        text.Append(Read(space, point, new RangeRequest(Some.Range("key", "kez")) { CountOnly = true })).Append('\n');
        text.Append(Read(space, point, Some.Range("key7"))).Append('\n');
        TxnRequest txn = Some.Txn([Some.Op(Some.Range("key", "kez"))]);
        txn.Compare.Add(new Compare { Key = "key".Bytes(), RangeEnd = "kez".Bytes(), ModRevision = point.Current + 1 });
        txn.Compare.Add(new Compare { Key = "key3".Bytes(), Version = 1 });
        var buffer = new ResponseBuffer();
        new TxnEvaluator(space, new FakeLeases()).Read(txn.ToByteArray(), point, StoreHarness.Header, buffer);
        return text.Append(TxnResponse.Parser.ParseFrom(buffer.TakeEncoded())).ToString();
    }

    private static RangeResponse Read(KeySpace space, ReadPoint point, RangeRequest request)
    {
        using var reply = RangeReply.Rent();
        bool isHeld = point.View.Pages.TryHold();
        Assert.True(isHeld);
        reply.Own(point.View);
        RangeRequestView.TryRead(request.ToByteArray(), out RangeRequestView view);
        RangeReader.Read(space, point, point.Current, view, reply);
        reply.Seal(StoreHarness.Header);
        return RangeResponse.Parser.ParseFrom(StoreHarness.Copy(reply, 1000));
    }

    private static BackendOptions Options(ILane commitLane) => new()
    {
        CommitLane = commitLane,
        BatchOperationsMax = 100,
        Pages = new PageFileOptions { GrowBytes = 1 << 16, ReservedBytes = 1 << 24 },
    };

    private static void AssertHash(StoreHarness harness, KeyValueHash expected)
    {
        Assert.Equal(KvError.None, harness.Store.HashKv(expected.Revision, out KeyValueHash hash));
        Assert.Equal(expected, hash);
    }

    private static void Write(StoreHarness harness, Random random, int count, string value)
    {
        for (int entry = 0; entry < count; entry++)
        {
            if (random.Next(5) == 0)
                harness.Apply(Some.Delete($"key{random.Next(20)}"));
            else
                harness.Put($"key{random.Next(20)}", $"{value}{entry}");
        }
    }

    private static void Work(StoreHarness harness, Random random)
    {
        switch (random.Next(3))
        {
            case 0:
                harness.Tick();
                break;
            case 1:
                harness.CommitLane.RunOne();
                break;
            default:
                harness.CompactionLane.RunOne();
                break;
        }
    }

    // Builds a store like a leader's snapshot. It is ahead of the old store and may be in the middle of a compaction.
    private static void MakeOther(
        SimulatedDisk disk, Random random, int seed, out long revision, out KeyValueHash hash, out long compacted)
    {
        using var other = new StoreHarness(disk, OtherPath);
        Write(other, new Random(seed), 60, "old");
        Write(other, random, 100, "new");
        if (random.Next(2) == 0)
        {
            other.Apply(new CompactionRequest { Revision = random.NextInt64(5, other.Store.CurrentRevision) });
            for (int step = random.Next(20); step > 0; step--)
                Work(other, random);
        }

        other.Backend.SetConsistentIndex(1000, term: 7);
        revision = other.Store.CurrentRevision;
        compacted = other.Store.CompactRevision;
        other.Backend.ForceCommit();
        while (other.CommitLane.RunOne())
        {
        }

        Assert.Equal(KvError.None, other.Store.HashKv(0, out hash));
    }

    private static void MakeFilled(SimulatedDisk disk, string path, string value, int count)
    {
        var lane = new ManualLane();
        using var backend = Backend.Open(disk, path, Options(lane));
        var store = MvccStore.Open(backend, new FakeLeases(), new ManualLane()); // this lane never runs
        Fill(store, backend, value, count);
        store.Compact(store.CurrentRevision - 20);
        backend.SetConsistentIndex(backend.ConsistentIndex + 1, term: 1);
        backend.ForceCommit();
        while (lane.RunOne())
        {
        }
    }

    private static void Settle(MvccStore store, TestLane commitLane, TestLane compactionLane)
    {
        var watch = Stopwatch.StartNew();
        while (!store.IsCompactionIdle)
        {
            Assert.True(watch.Elapsed < Deadline, "The compaction never ends.");
            commitLane.Drain(Deadline);
            compactionLane.Drain(Deadline);
        }
    }

    private static void Fill(MvccStore store, Backend backend, string value, int count)
    {
        for (int put = 0; put < count; put++)
        {
            store.Put(Some.Put($"key{put % 600:d4}", value).ToByteArray(), StoreHarness.Header, null);
            backend.SetConsistentIndex(backend.ConsistentIndex + 1, term: 1);
        }

        backend.ForceCommit();
    }

    private sealed class Reader
    {
        private readonly MvccStore _store;
        private readonly Random _random;
        private readonly CancellationToken _cancellationToken;
        private readonly Thread _thread;

        public Reader(MvccStore store, int seed, CancellationToken cancellationToken)
        {
            _store = store;
            _random = new Random(seed);
            _cancellationToken = cancellationToken;
            _thread = new Thread(Run) { IsBackground = true };
            _thread.Start();
        }

        public Exception? Fault { get; private set; }

        public int ReadCount { get; private set; }

        public void Join() => Assert.True(_thread.Join(Deadline));

        [SuppressMessage("Design", "CA1031", Justification = "the top of a thread; the test looks at it")]
        private void Run()
        {
            try
            {
                while (!_cancellationToken.IsCancellationRequested)
                    Read();
            }
            catch (Exception fault)
            {
                Fault = fault;
            }
        }

        private void Read()
        {
            switch (_random.Next(4))
            {
                case 0:
                    ReadAll();
                    break;
                case 1:
                    ReadOne();
                    break;
                case 2:
                    Assert.Contains(_store.HashKv(0, out _), (KvError[])[KvError.None, KvError.Compacted]);
                    break;
                default:
                    ReadInTxn();
                    break;
            }

            ReadCount++;
        }

        private void ReadAll()
        {
            RangeRequest request = Some.Range("key", "kez");
            request.SortTarget = _random.Next(2) == 0
                ? RangeRequest.Types.SortTarget.Key
                : RangeRequest.Types.SortTarget.Value;
            request.SortOrder = RangeRequest.Types.SortOrder.Descend;
            using RangeReply reply = _store.Range(request.ToByteArray(), StoreHarness.Header);
            Assert.Equal(KvError.None, reply.Error);
            RangeResponse response = RangeResponse.Parser.ParseFrom(StoreHarness.Copy(reply, 4000));
            Assert.Equal(response.Count, response.Kvs.Count);
            Assert.Single(response.Kvs.Select(row => row.Value).Distinct());
            Assert.Equal(Math.Min(600, ExpectedCount(response.Kvs[0].Value.ToStringUtf8())), response.Count);
        }

        private void ReadOne()
        {
            using RangeReply reply = _store.Range(Some.Range("key0001").ToByteArray(), StoreHarness.Header);
            Assert.Equal(KvError.None, reply.Error);
            Assert.Equal(1, reply.KeyCount);
        }

        private void ReadInTxn()
        {
            var txn = Some.Txn([Some.Op(Some.Range("key", "kez")), Some.Op(Some.Range("key0003"))]);
            var buffer = new ResponseBuffer();
            Assert.Equal(KvError.None, _store.ReadTxn(txn.ToByteArray(), StoreHarness.Header, buffer, out _));
            TxnResponse found = TxnResponse.Parser.ParseFrom(buffer.TakeEncoded());
            IEnumerable<Mvccpb.KeyValue> rows = found.Responses.SelectMany(each => each.ResponseRange.Kvs);
            Assert.Single(rows.Select(row => row.Value).Distinct());
        }

        private static int ExpectedCount(string value) =>
            100 + (int.Parse(value.AsSpan(1), System.Globalization.CultureInfo.InvariantCulture) * 120);
    }
}
