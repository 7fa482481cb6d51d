using System.Buffers.Binary;
using System.Text;
using Kv.Files;
using Kv.Files.Pages;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

/// <summary>Tests a database file's own checksum, and the pass that reads the file back.</summary>
public sealed class RowChecksumTests : IDisposable
{
    private const string Path = "/db";
    private const int PageSize = 1024;

    private static readonly PageFileOptions Options = new() { PageSize = PageSize, GrowBytes = 1 << 16 };

    private readonly SimulatedDisk _disk = new(new Random(1));

    public void Dispose() => _disk.Dispose();

    [Fact]
    public void A_changed_value_is_found_by_every_check_and_no_snapshot_of_it_ends()
    {
        using (PageFile file = Fill())
        {
            Replace("value-0500", "value-9500");
            using ReadTransaction read = file.BeginRead();

            AssertWrongRows(() => read.CheckRows());
            AssertWrongRows(() => Scrub(file));
            AssertWrongRows(() => read.ReadSnapshot(read.Bytes - 1, new byte[1]));
            Assert.Equal(PageFile.WrongRows, Assert.Single(file.Verify().Faults).Finding);
        }

        AssertWrongRows(() => PageFile.Open(_disk, Path, Options));
    }

    [Fact]
    public void A_page_that_claims_its_neighbor_is_found_before_a_snapshot_ends()
    {
        using PageFile file = Fill();
        using ReadTransaction read = file.BeginRead();
        using (IFile raw = _disk.Open(Path, FileAccessMode.ReadWrite))
            raw.Write((50 * PageSize) + PageLayout.OverflowOffset, [1]);

        var damage = Assert.Throws<CorruptDataException>(() => read.ReadSnapshot(read.Bytes - 1, new byte[1]));

        Assert.Equal("the page is referenced twice", damage.Finding);
    }

    [Fact]
    public void Damage_is_remembered_after_its_row_is_deleted()
    {
        using PageFile file = Fill();
        Replace("value-0500", "value-9500");

        Change(file, keys => Assert.True(keys.Delete(KeyOf(500))));

        AssertWrongRows(() => Scrub(file));
    }

    [Fact]
    public void After_another_programs_commit_the_checksum_is_unknown_and_then_computed_again()
    {
        Fill().Dispose();
        Replace("value-0500", "value-9500");
        using (IFile raw = _disk.Open(Path, FileAccessMode.ReadWrite))
        {
            // As bbolt commits: the ID rises, and the root's sequence number is copied.
            Meta meta = MetaPages.Read(raw).Meta;
            meta = meta with { TransactionId = meta.TransactionId + 1 };
            byte[] page = new byte[PageSize];
            meta.Write(page, meta.Slot);
            raw.Write(meta.Slot * PageSize, page);
        }

        Assert.False(IsChecksumKnown());
        using (var file = PageFile.Open(_disk, Path, Options))
            Change(file, keys => keys.Put(KeyOf(1), "other"u8));
        Assert.True(IsChecksumKnown());
    }

    [Fact]
    public void Both_meta_pages_of_a_snapshot_have_the_checksum()
    {
        using PageFile file = Fill();
        using ReadTransaction read = file.BeginRead();
        byte[] metas = new byte[2 * PageSize];
        read.ReadSnapshot(0, metas);

        Assert.True(Meta.TryRead(metas, out Meta first) & Meta.TryRead(metas.AsSpan(PageSize), out Meta second));
        Assert.NotNull(first.RowSum);
        Assert.Equal(first.RowSum, second.RowSum);
    }

    /// <summary>Files keep this number, so a later release must compute the same.</summary>
    [Fact]
    public void The_format_does_not_change()
    {
        Fill().Dispose();
        using IFile raw = _disk.Open(Path, FileAccessMode.Read);

        Assert.Equal("6b760003262e304e", $"{MetaPages.Read(raw).Meta.Sequence:x16}");
    }

    [Theory]
    [Seeds(30)]
    public void A_pass_beside_writes_ends_and_finds_only_real_damage(int seed)
    {
        var random = new Random(seed);
        using PageFile file = Fill();
        int last = 1000;
        for (int passes = 0, steps = 0; passes < 3; steps++)
        {
            Assert.InRange(steps, 0, 500);
            passes += Step(file) ? 1 : 0;
            Change(file, keys =>
            {
                for (int count = random.Next(50); count > 0; count--)
                {
                    keys.Put(KeyOf(++last), new byte[random.Next(3000)]);
                    keys.Put(KeyOf(random.Next(501, last)), new byte[random.Next(30)]);
                    keys.Delete(KeyOf(random.Next(500)));
                }
            });
            if (random.Next(4) == 0)
                file.DefragmentSome(pagesMax: 64);
        }

        Assert.Equal(0, file.OpenReadCount);
        Replace("value-0500", "value-9500");
        AssertWrongRows(() => Scrub(file));
    }

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public void A_pass_judges_a_leaf_that_moves_before_it_is_read(bool movesDuringSurvey, bool isDamaged)
    {
        using PageFile file = Fill();
        if (isDamaged)
            Replace("value-0500", "value-9500");
        ScrubStep survey = file.TakeScrubStep();
        if (!movesDuringSurvey)
            survey.Run();
        Change(file, keys => keys.Put(KeyOf(500), "new"u8));
        if (movesDuringSurvey)
            survey.Run();

        Exception? fault = Record.Exception(() => Scrub(file));

        Assert.Equal(isDamaged ? $"{Path}: {PageFile.WrongRows}" : null, fault?.Message);
    }

    [Theory]
    [InlineData(false, "the page on the disk differs from the one in memory")]
    [InlineData(true, "the disk cannot read the page")]
    public void A_pass_reads_the_disk_and_not_the_cache(bool isUnreadable, string finding)
    {
        using PageFile file = Fill();
        _disk.ChangeUncachedRead = (offset, bytes) =>
        {
            if (bytes.IndexOf("value-0500"u8) is >= 0 and var at)
                bytes[at] = isUnreadable ? throw new IOException("input/output error", 5) : (byte)'V';
        };

        var damage = Assert.Throws<CorruptDataException>(() => Scrub(file));

        Assert.StartsWith(finding, damage.Finding, StringComparison.Ordinal);
        Assert.True(damage.MayBeCached);
    }

    [Fact]
    public void A_read_that_fails_for_another_reason_blames_no_row()
    {
        using PageFile file = Fill();
        Step(file);
        _disk.ChangeUncachedRead = (_, _) => throw new IOException("too many open files", 24);
        Assert.Throws<IOException>(() => Step(file));
        _disk.ChangeUncachedRead = null;

        Assert.Null(Record.Exception(() => Scrub(file)));
    }

    [Theory]
    [Seeds(3)]
    public void A_real_file_is_read_past_the_cache_at_any_offset(int seed)
    {
        var random = new Random(seed);
        using var folder = new TempDirectory();
        using IFile file = new RealDisk().Open(System.IO.Path.Combine(folder.Path, "file"), FileAccessMode.Create);
        byte[] bytes = new byte[600_001];
        random.NextBytes(bytes);
        file.Write(0, bytes);

        for (int round = 0; round < 20; round++)
        {
            int offset = random.Next(bytes.Length);
            byte[] read = new byte[random.Next(1, round % 2 == 0 ? 9000 : 500_000)];
            int count = file.ReadUncached(offset, read);
            Assert.Equal(bytes.AsSpan(offset, Math.Min(read.Length, bytes.Length - offset)), read.AsSpan(0, count));
        }
    }

    private static byte[] KeyOf(int number)
    {
        byte[] key = new byte[sizeof(int)];
        BinaryPrimitives.WriteInt32BigEndian(key, number);
        return key;
    }

    private static void Change(PageFile file, Action<WriteBucket> change)
    {
        using WriteTransaction write = file.BeginWrite();
        change(write.CreateBucketIfMissing("key"u8));
        write.Commit();
    }

    private static bool Step(PageFile file)
    {
        ScrubStep step = file.TakeScrubStep();
        step.Run();
        return step.IsLast;
    }

    private static void Scrub(PageFile file)
    {
        for (int steps = 0; !Step(file); steps++)
            Assert.InRange(steps, 0, 10_000);
    }

    private static void AssertWrongRows(Action check) =>
        Assert.Equal(PageFile.WrongRows, Assert.Throws<CorruptDataException>(check).Finding);

    private PageFile Fill()
    {
        var file = PageFile.Open(_disk, Path, Options);
        Change(file, keys =>
        {
            for (int number = 0; number < 1000; number++)
                keys.Put(KeyOf(number), Encoding.ASCII.GetBytes($"value-{number:0000}".PadRight(100)));
        });
        return file;
    }

    private bool IsChecksumKnown()
    {
        using var file = PageFile.Open(_disk, Path, Options with { ReadOnly = true });
        using ReadTransaction read = file.BeginRead();
        return read.CheckRows();
    }

    private void Replace(string before, string after) => DiskDamage.Replace(_disk, Path, before, after);
}
