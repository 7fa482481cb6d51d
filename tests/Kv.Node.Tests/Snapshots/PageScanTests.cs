using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Files.Scan;
using Kv.Node.Tests.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

/// <summary>The scan of a passing file must agree with the checks that open it.</summary>
public sealed class PageScanTests
{
    private const string Path = "/db";

    [Theory]
    [InlineData("3.4.23")]
    [InlineData("3.5.30")]
    [InlineData("3.6.13")]
    [InlineData("3.7.1")]
    public void The_snapshots_of_etcd_have_their_hash(string version)
    {
        using TempDirectory folder = Fixture.Decompress($"{version}-snapshot.db");
        byte[] file = File.ReadAllBytes(folder[$"{version}-snapshot.db"]);

        Assert.Equal(OpenAndHash(file, revision: 0), Scan(file, new Random(1), revision: 0));
    }

    [Theory]
    [Seeds(6)]
    public void Random_histories_have_their_hash_at_any_revision(int seed)
    {
        var random = new Random(seed);
        using var disk = new SimulatedDisk(random);
        using var member = SteppedMember.Start(disk);
        for (int round = 0; round < 8; round++)
        {
            byte[] file = Advance(member, random);
            KeyValueHash latest = OpenAndHash(file, revision: 0);
            long earlier = random.NextInt64(Math.Max(1, latest.CompactRevision), latest.Revision + 1);

            Assert.Equal(latest, Scan(file, random, revision: 0));
            Assert.Equal(OpenAndHash(file, earlier), Scan(file, random, earlier));
        }
    }

    [Theory]
    [Seeds(2)]
    public void Damage_that_opening_the_file_reveals_is_found(int seed)
    {
        using TempDirectory folder = Fixture.Decompress("3.5.30-snapshot.db");
        byte[] good = File.ReadAllBytes(folder["3.5.30-snapshot.db"]);
        var random = new Random(seed);
        int found = 0;
        for (int trial = 0; trial < 1000; trial++)
        {
            byte[] file = [.. good];
            int place = (random.Next(file.Length / 4096) * 4096) + random.Next(trial % 2 == 0 ? 64 : 4096);
            file[place] ^= (byte)(1 << random.Next(8));
            KeyValueHash? opened = null, scanned = null;
            Exception? openFault = Record.Exception(() => opened = OpenAndHash(file, revision: 0));
            Exception? scanFault = Record.Exception(() => scanned = Scan(file, random, revision: 0));

            // The scan also rejects elements that overlap.
            Assert.True(scanFault is CorruptDataException || (scanFault is null && opened == scanned),
                $"byte {place}: {opened}{openFault?.Message}, but {scanned}{scanFault}");
            found += openFault is null ? 0 : 1;
        }

        Assert.InRange(found, 10, 900);
        Assert.Throws<CorruptDataException>(() => Scan(good[..^4200], random, revision: 0));
    }

    [Fact]
    public void Records_beyond_the_memory_limit_are_read_from_an_unlinked_file()
    {
        using var folder = new TempDirectory();
        using var log = new ScanLog(new RealDisk(), folder["scratch"], memoryBytesMax: 300_000);
        var random = new Random(1);
        byte[][] records = [.. Enumerable.Range(0, 40).Select(_ => new byte[random.Next(1, 400_000)])];
        Array.ForEach(records, random.NextBytes);

        ScanRecord[] places = [.. records.Select(record => log.Append(record))];

        Assert.All(records.Zip(places), pair => Assert.True(log.Read(pair.Second).Span.SequenceEqual(pair.First)));
        Assert.Empty(Directory.EnumerateFiles(folder.Path));
    }

    [Theory]
    [InlineData(140_000, 3000)]
    [InlineData(20_000, 130)]
    public void The_notes_on_a_scattered_file_are_read_in_blocks(int leafCount, int valueBytes)
    {
        int reads = 0;
        using var disk = new SimulatedDisk(new Random(1)) { BeforeRead = (_, _, _) => reads++ };
        using var log = new ScanLog(disk, "/scratch", memoryBytesMax: 0);
        var scan = new PageScan("file", log, ScannedHistory.Digest);
        var file = new ScatteredFile(leafCount, valueBytes);

        file.AppendTo(scan);

        Assert.Equal(file.ComputeHash(), new ScannedHistory(scan.Finish(), keysMax: 10_000).HashAt(0));
        Assert.InRange(reads, 1, 5000);
    }

    [Fact]
    public void A_page_costs_two_bytes_of_memory()
    {
        const int Pages = 1 << 20;
        using var folder = new TempDirectory();
        using var log = new ScanLog(new RealDisk(skipsSyncs: true), folder["scratch"], memoryBytesMax: 0);
        var outlines = new OutlineStore(log);
        long before = 0;
        for (int page = -Pages; page < Pages; page++)
        {
            if (page == 0)
                before = GC.GetAllocatedBytesForCurrentThread();
            outlines.Add([(byte)OutlineKind.Leaf, 1, 0]);
        }

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 3 * Pages);
    }

    /// <summary>Writes, deletes and compacts at random, and returns a snapshot.</summary>
    private static byte[] Advance(SteppedMember member, Random random)
    {
        long revision = 0;
        for (int count = random.Next(1, 150); count > 0; count--)
        {
            string key = $"key{random.Next(60)}";
            if (random.Next(6) == 0)
                Apply(member, new() { DeleteRange = new() { Key = Bytes(key) } });
            revision = member.Put(key + random.Next(2), new string('v', random.Next(20) == 0 ? 20_000 : 900));
            if (random.Next(8) == 0)
                Apply(member, new() { DeleteRange = new() { Key = Bytes(key), RangeEnd = Bytes(key + "2") } });
        }

        if (random.Next(3) > 0)
            Apply(member, new() { Compaction = new() { Revision = revision - random.Next(30) } });
        if (random.Next(4) == 0)
            Apply(member, new() { DeleteRange = new() { Key = Bytes("k"), RangeEnd = Bytes("l") } });
        member.Commit();
        using var snapshot = StoreSnapshot.Begin(member.Store.Backend);
        byte[] file = new byte[snapshot.Bytes];
        snapshot.Read(0, file);
        return file;
    }

    private static void Apply(SteppedMember member, InternalRaftRequest request)
    {
        Task<KvError> outcome = member.Begin(request);
        member.RunUntilIdle();
        outcome.WaitAsync(Eventually.Deadline).GetAwaiter().GetResult();
    }

    private static ByteString Bytes(string text) => ByteString.CopyFrom(text, Encoding.UTF8);

    private static KeyValueHash OpenAndHash(byte[] bytes, long revision)
    {
        using var disk = new SimulatedDisk(new Random(1));
        using (IFile file = disk.Open(Path, FileAccessMode.Create))
            file.Write(0, bytes);
        using (var pages = PageFile.Open(disk, Path, new PageFileOptions { ReadOnly = true }))
        {
            if (pages.Verify().Faults is [var fault, ..])
                CorruptDataException.Throw(DamagedPart.Other, Path, $"{fault}");
        }

        return HistoryHash.Compute(disk, Path, revision);
    }

    private static KeyValueHash Scan(byte[] file, Random random, long revision)
    {
        using var disk = new SimulatedDisk(new Random(1));
        using var log = new ScanLog(disk, "/scratch", memoryBytesMax: 0);
        var scan = new PageScan("file", log, ScannedHistory.Digest);
        for (int offset = 0, length; offset < file.Length; offset += length)
        {
            length = Math.Min(file.Length - offset, random.Next(1, 40_000));
            scan.Append(file.AsSpan(offset, length));
        }

        return new ScannedHistory(scan.Finish(), keysMax: 100).HashAt(revision);
    }
}
