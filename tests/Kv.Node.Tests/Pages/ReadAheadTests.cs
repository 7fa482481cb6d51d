using System.Buffers.Binary;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Testing;

namespace Kv.Node.Tests.Pages;

public sealed class ReadAheadTests
{
    private const int PageBytes = 4096;
    private const int Rows = 4000;

    [Theory]
    [InlineData(null)]
    [InlineData(0L)]
    [InlineData(long.MaxValue)]
    public void Only_a_server_turns_off_the_read_ahead_of_the_kernel_and_it_stays_off_after_growth(long? cacheBytes)
    {
        using var folder = new TempDirectory();
        var options = new PageFileOptions { CacheBytes = cacheBytes, ReservedBytes = 1 << 16 };
        using var file = PageFile.Open(new RealDisk(), folder["db"], options);
        Put(file, Enumerable.Range(0, 100), valueBytes: 2000);

        string[] mappings = File.ReadAllText("/proc/self/smaps").Split(folder["db"])[1..];

        Assert.Equal(2, mappings.Length);
        Assert.All(mappings, text => Assert.Equal(
            cacheBytes is not null, text.Split("VmFlags:")[1].Split('\n')[0].Split(' ').Contains("rr")));
    }

    [Theory]
    [InlineData("cursor", 1000)]
    [InlineData("cursor", 5000)]
    [InlineData("lookups", 1000)]
    public void A_scan_of_scattered_leaves_loads_them_ahead_and_little_else(string scan, int valueBytes)
    {
        using var cold = new ColdFile(Rows, valueBytes);
        Cursor cursor = cold.Bucket.OpenCursor();
        var hint = default(BucketSeekHint);
        for (int row = 0; row < Rows; row++)
        {
            Assert.True(scan == "lookups" ? cold.Bucket.TryGet(Key(row), ref hint, out _)
                : row == 0 ? cursor.SeekFirst() : cursor.Next());
        }

        Assert.InRange(cold.Faults, 1, cold.UsedPages / 8);
        Assert.InRange(cold.Loaded.Count, cold.UsedPages * 0.95, cold.UsedPages * 1.05);
    }

    [Theory]
    [InlineData(1000, 0)]
    [InlineData(40 * PageBytes, 40)]
    public void A_lookup_loads_only_its_own_value_and_only_a_large_one(int valueBytes, int pages)
    {
        using var cold = new ColdFile(rows: 20, valueBytes);
        var hint = default(BucketSeekHint);

        Assert.True(cold.Bucket.TryGet(Key(7), ref hint, out _));

        Assert.InRange(cold.Loaded.Count - cold.Faults, pages, pages + 1);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(long.MaxValue)]
    public void Scattered_lookups_load_their_neighbors_only_if_the_file_fits_in_memory(long cacheBytes)
    {
        using var cold = new ColdFile(Rows, valueBytes: 1000, cacheBytes);
        var hint = default(BucketSeekHint);

        for (int row = 0; row < Rows; row++)
            Assert.True(cold.Bucket.TryGet(Key(row * 997 % Rows), ref hint, out _));

        Assert.True(cacheBytes == 0 ? cold.Faults == cold.Loaded.Count : cold.Faults < cold.UsedPages / 8);
    }

    private static byte[] Key(int row) => BitConverter.GetBytes(BinaryPrimitives.ReverseEndianness(row));

    private static void Put(PageFile file, IEnumerable<int> rows, int valueBytes)
    {
        using WriteTransaction write = file.BeginWrite();
        WriteBucket bucket = write.CreateBucketIfMissing("b"u8);
        foreach (int row in rows)
            bucket.Put(Key(row), new byte[valueBytes]);
        write.Commit();
    }

    /// <summary>An aged file, read through a view that records which pages would come from the disk.</summary>
    private sealed class ColdFile : IFileView
    {
        private readonly SimulatedDisk _disk = new(new Random(1));
        private readonly PageFile _file;

        public ColdFile(int rows, int valueBytes, long cacheBytes = 0)
        {
            _file = PageFile.Open(_disk, TestFiles.Path, new() { ReservedBytes = 1 << 26, GrowBytes = 1 << 16 });
            var random = new Random(1);
            Put(_file, Enumerable.Range(0, rows), valueBytes);
            for (int round = 0; round < 10; round++)
                Put(_file, Enumerable.Range(0, rows / 20).Select(_ => random.Next(rows)), valueBytes);
            var state = new CommittedState(_file.Path, _file.Current.Meta, new MappedView(this, cacheBytes));
            Read = _file.BeginRead(state.With(page => Faults += Loaded.Add((long)page.Value) ? 1 : 0));
            Assert.True(Read.TryOpenBucket("b"u8, out Bucket bucket));
            Bucket = bucket;
        }

        public ReadTransaction Read { get; }

        public Bucket Bucket { get; }

        public HashSet<long> Loaded { get; } = [];

        public long Faults { get; private set; }

        public long UsedPages => _file.InUseBytes / PageBytes;

        public unsafe byte* Start => _file.Current.View.Start;

        public long ReservedBytes => _file.Current.View.ReservedBytes;

        public bool IsCold() => true;

        public bool TryMap(long offset, long bytes) => true;

        public void Load(long offset, long bytes)
        {
            for (long page = offset / PageBytes; page * PageBytes < offset + bytes; page++)
                Loaded.Add(page);
        }

        public void Dispose()
        {
            Read.Dispose();
            _file.Dispose();
            _disk.Dispose();
        }
    }
}
