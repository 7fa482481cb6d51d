using System.Globalization;
using Kv.Backup;
using Kv.Node.Tests.Archives;
using Kv.Primitives;

namespace Kv.Node.Tests.Snapshots;

/// <summary>Tests the names, times, sizes and copied buckets that people bring.</summary>
public sealed class StoreInputTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("s3://EtcdBackups", "EtcdBackups", "")]
    [InlineData("S3://a_b.c/Prod 1/ä+=&", "a_b.c", "Prod 1/ä+=&/")]
    [InlineData(@"gs://b/team#1/why?/a\b", "b", @"team#1/why?/a\b/")]
    [InlineData("azblob://b/a%20b/100%", "b", "a b/100%/")]
    [InlineData("file:///backups/#1", "", "backups/#1/")]
    [InlineData("/backups/#1", "", "backups/#1/")]
    public void A_name_is_kept_as_it_is_typed(string text, string bucket, string key) =>
        Assert.Equal((bucket, key), (StoreLocation.OfFolder(text).Bucket, StoreLocation.OfFolder(text).Key));

    [Theory]
    [InlineData("2026-01-31T12:00:00Z", "12:00:00.000")]
    [InlineData("2026-01-31 12:00:00Z", "12:00:00.000")]
    [InlineData("2026-01-31 13:00:00+01:00", "12:00:00.000")]
    [InlineData("2026-01-31T07:30:00,123456789-04:30", "12:00:00.123")]
    [InlineData("2026-01-31T13:00+0100", "12:00:00.000")]
    [InlineData("2026-01-31 13:00:00.5 +0100 CET", "12:00:00.500")]
    [InlineData("2026-01-31 12:00:00 UTC", "12:00:00.000")]
    [InlineData("@1769860800", "12:00:00.000")]
    [InlineData("2026-01-31T12:00:00", null)]
    [InlineData("2026-01-31 12:00:00 CET", null)]
    [InlineData("2026-02-31T12:00:00Z", null)]
    public void A_time_needs_only_its_zone(string text, string? utc) =>
        Assert.Equal(utc, TimeText.ParseTime(text)?.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture));

    [Theory]
    [InlineData("7d", 168.0)]
    [InlineData("1w1d30m", 192.5)]
    [InlineData("168h", 168.0)]
    [InlineData("7", null)]
    [InlineData("", null)]
    public void A_span_may_have_days(string text, double? hours) =>
        Assert.Equal(hours, TimeText.ParseSpan(text)?.TotalHours);

    [Fact]
    public async Task A_large_upload_has_fewer_than_a_thousand_parts_of_one_size()
    {
        const long Planned = 10L << 30;
        byte[] bytes = new byte[25 << 20];
        new Random(1).NextBytes(bytes);
        await using var content = new Sized(bytes, Planned);
        using var parts = new UploadParts(content);
        List<byte[]> sent = [];

        while (await parts.MoveNextAsync(Token))
            sent.Add(parts.Bytes.ToArray());

        Assert.Equal([11 << 20, 11 << 20, 3 << 20], sent.Select(each => each.Length));
        Assert.True(bytes.AsSpan().SequenceEqual([.. sent[0], .. sent[1], .. sent[2]]));
        Assert.InRange(Planned / sent[0].Length, 900, 990);
    }

    [Theory]
    [InlineData("me", false, true)]
    [InlineData("other", false, false)]
    [InlineData("me", true, false)]
    public async Task A_file_without_metadata_is_deleted_if_its_label_has_its_hash(
        string owner, bool isReplaced, bool isDeleted)
    {
        using var store = new MemoryStore(TimeProvider.System);
        var storage = new SnapshotStorage(store, "a.db");
        using var content = new MemoryStream([1, 2, 3]);
        await storage.PutAsync("me", content, (sha256, size) => new("me", sha256, 7, size), Token);
        store["a.db"] = [1, 2, (byte)(isReplaced ? 4 : 3)];

        Assert.Equal(isDeleted, await storage.DeleteAsync(owner, Token));

        Assert.Equal(isDeleted ? 0 : 2, store.Keys.Count());
    }

    private sealed class Sized(byte[] bytes, long expected) : MemoryStream(bytes), ISizedContent
    {
        public long ExpectedBytes => expected;
    }
}
