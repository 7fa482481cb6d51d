using System.Text;
using Kv.Backup;
using Kv.Primitives;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

public sealed class SnapshotStorageTests : IDisposable
{
    private static readonly byte[] Content = Encoding.UTF8.GetBytes("all the keys");

    private readonly TempDirectory _folder = new();

    private string File1 => Path.Combine(_folder.Path, "demo", "one.db");

    private SnapshotStorage Storage => new(new VolumeStore(), File1[1..]);

    [Fact]
    public async Task A_stored_snapshot_is_found_with_its_label_and_read_back()
    {
        Assert.Null(await Storage.FindAsync(CancellationToken.None));

        await PutAsync(Content, "me");

        StoredSnapshotInfo info = await Storage.GetAsync(CancellationToken.None);
        Assert.Equal(("me", 7, Content.Length), (info.OwnerUid, info.Label!.Revision, info.Label.Size));
        await Storage.ReadBackAsync(info, CancellationToken.None);
        Assert.Equal(Content, await File.ReadAllBytesAsync(File1));
        Assert.Equal(["one.db", "one.db.label"], Names());
    }

    [Theory]
    [InlineData("")]
    [InlineData("\uFEFF")]
    public async Task The_label_of_an_earlier_release_is_read(string byteOrderMark)
    {
        await PutAsync(Content, "me");
        await File.WriteAllTextAsync(
            File1 + ".label", byteOrderMark + """{"OwnerUid":"old","Sha256":"ab","Revision":9,"Size":12}""");

        Assert.Equal(new SnapshotLabel("old", "ab", 9, 12), (await Storage.GetAsync(CancellationToken.None)).Label);
    }

    [Fact]
    public async Task A_write_that_ended_after_its_label_leaves_no_snapshot_and_does_not_block_the_next()
    {
        await PutAsync(Content[..5], "other");
        File.Move(File1, Path.Combine(_folder["demo"], ".one.db.partial"));

        Assert.Null(await Storage.FindAsync(CancellationToken.None));
        await PutAsync(Content, "me");

        Assert.Equal("me", (await Storage.GetAsync(CancellationToken.None)).OwnerUid);
        Assert.Equal(["one.db", "one.db.label"], Names());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_foreign_file_is_neither_overwritten_nor_deleted(bool hasLabel)
    {
        await PutAsync(Content, "other");
        if (!hasLabel)
            File.Delete(File1 + ".label");

        var said = await Assert.ThrowsAsync<ForeignSnapshotException>(() => PutAsync(new byte[Content.Length], "me"));
        await Storage.DeleteAsync("me", CancellationToken.None);

        Assert.Contains(hasLabel ? "belongs to other" : "has no owner label", said.Message, StringComparison.Ordinal);
        Assert.Equal(Content, await File.ReadAllBytesAsync(File1));
    }

    [Fact]
    public async Task Put_and_delete_are_idempotent()
    {
        await PutAsync(Content, "me");

        await PutAsync(new byte[Content.Length], "me");
        Assert.Equal(Content, await File.ReadAllBytesAsync(File1));

        await Storage.DeleteAsync("me", CancellationToken.None);
        await Storage.DeleteAsync("me", CancellationToken.None);
        Assert.Empty(Names());
    }

    [Fact]
    public async Task Delete_removes_the_leftovers_of_an_interrupted_delete()
    {
        await PutAsync(Content, "me");
        string left = Path.Combine(Path.GetDirectoryName(File1)!, $".{Path.GetFileName(File1)}.deleted");
        File.Move(File1, left);
        await using (FileStream large = File.OpenWrite(left))
            large.SetLength(9 << 20); // large enough to be deleted in several steps

        await Storage.DeleteAsync("me", CancellationToken.None);

        Assert.Empty(Names());
    }

    [Fact]
    public async Task A_damaged_snapshot_is_not_copied()
    {
        await PutAsync(Content, "me");
        await File.WriteAllBytesAsync(File1, new byte[Content.Length]);
        var target = new SnapshotStorage(new VolumeStore(), _folder["copy/one.db"][1..]);

        var said = await Assert.ThrowsAsync<IOException>(
            () => SnapshotCopier.RunAsync(Storage, target, "copy", CancellationToken.None));

        Assert.Contains("demo/one.db is damaged", said.Message, StringComparison.Ordinal);
        Assert.Empty(Directory.EnumerateFiles(_folder["copy"]));
    }

    [Theory]
    [InlineData("file:///folder/")]
    [InlineData("file://host/folder/name.db")]
    [InlineData("s3:///name.db")]
    [InlineData("gs://bucket")]
    [InlineData("http://host/name.db")]
    [InlineData("name.db")]
    public void An_invalid_location_is_rejected(string text) =>
        Assert.Throws<CommandFailedException>(() => StoreLocation.OfFile(text));

    public void Dispose() => _folder.Dispose();

    private string[] Names() =>
        [.. Directory.EnumerateFiles(Path.GetDirectoryName(File1)!).Select(each => Path.GetFileName(each)).Order()];

    private Task<StoredSnapshotInfo> PutAsync(byte[] content, string owner) => Storage.PutAsync(
        owner, new MemoryStream(content), (sha256, size) => new(owner, sha256, 7, size), CancellationToken.None);
}
