using System.Text;
using Kv.Primitives;
using Kv.Snapshots;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

public sealed class FileSnapshotStorageTests : IDisposable
{
    private static readonly byte[] Content = Encoding.UTF8.GetBytes("all the keys");

    private readonly TempDirectory _folder = new();

    private string Scratch => _folder["scratch"];

    private string File1 => Path.Combine(_folder.Path, "demo", "one.db");

    [Fact]
    public async Task A_stored_snapshot_is_found_with_its_label_and_read_back()
    {
        using ISnapshotStorage storage = Open();
        Assert.Null(await storage.FindAsync(CancellationToken.None));

        await PutAsync(storage, Content, "me");

        Assert.Equal(
            new StoredSnapshotInfo(Content.Length, "me", "ab", 7), await storage.FindAsync(CancellationToken.None));
        await using Stream read = await storage.ReadAsync(CancellationToken.None);
        using var copy = new MemoryStream();
        await read.CopyToAsync(copy);
        Assert.Equal(Content, copy.ToArray());
        Assert.Equal(["one.db", "one.db.label"], Names());
    }

    [Fact]
    public async Task An_interrupted_write_leaves_no_visible_snapshot()
    {
        using ISnapshotStorage storage = Open();

        await Assert.ThrowsAsync<IOException>(() => PutAsync(storage, Content[..5], "me"));

        Assert.Null(await storage.FindAsync(CancellationToken.None));
        await PutAsync(storage, Content, "me");
        Assert.Equal(["one.db", "one.db.label"], Names());
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task A_foreign_file_is_neither_overwritten_nor_deleted(bool hasLabel)
    {
        using ISnapshotStorage storage = Open();
        if (hasLabel)
        {
            await PutAsync(storage, Content, "other");
        }
        else
        {
            Directory.CreateDirectory(Path.GetDirectoryName(File1)!);
            await File.WriteAllBytesAsync(File1, Content);
        }

        var said = await Assert.ThrowsAsync<ForeignSnapshotException>(
            () => PutAsync(storage, new byte[Content.Length], "me"));
        await storage.DeleteAsync("me", CancellationToken.None);

        Assert.Contains(hasLabel ? "belongs to other" : "has no owner label", said.Message, StringComparison.Ordinal);
        Assert.Equal(Content, await File.ReadAllBytesAsync(File1));
    }

    [Fact]
    public async Task Put_and_delete_are_idempotent()
    {
        using ISnapshotStorage storage = Open();
        await PutAsync(storage, Content, "me");

        await PutAsync(storage, new byte[Content.Length], "me");
        Assert.Equal(Content, await File.ReadAllBytesAsync(File1));

        await storage.DeleteAsync("me", CancellationToken.None);
        await storage.DeleteAsync("me", CancellationToken.None);
        Assert.Empty(Names());
    }

    [Fact]
    public async Task Delete_removes_the_leftovers_of_an_interrupted_delete()
    {
        using ISnapshotStorage storage = Open();
        await PutAsync(storage, Content, "me");
        string left = Path.Combine(Path.GetDirectoryName(File1)!, $".{Path.GetFileName(File1)}.deleted");
        File.Move(File1, left);
        await using (FileStream large = File.OpenWrite(left))
            large.SetLength(9 << 20); // large enough to be deleted in several steps

        await storage.DeleteAsync("me", CancellationToken.None);

        Assert.Empty(Names());
    }

    [Fact]
    public async Task A_second_concurrent_writer_is_rejected()
    {
        using ISnapshotStorage storage = Open();
        await using SnapshotDraft first = storage.OpenDraft(Scratch);

        var said = Assert.Throws<IOException>(() => storage.OpenDraft(Scratch));

        Assert.Contains("being used by another process", said.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Deleting_a_published_draft_keeps_the_snapshot()
    {
        using ISnapshotStorage storage = Open();
        await using (SnapshotDraft draft = storage.OpenDraft(Scratch))
        {
            await draft.File.WriteAsync(Content);
            await storage.PutAsync(draft, Label("me"), CancellationToken.None);

            draft.Delete();
        }

        Assert.Equal(Content, await File.ReadAllBytesAsync(File1));
    }

    [Theory]
    [InlineData("file:///folder/")]
    [InlineData("file://host/folder/name.db")]
    [InlineData("s3:///name.db")]
    [InlineData("http://host/name.db")]
    [InlineData("name.db")]
    public void An_invalid_location_is_rejected(string text) => Assert.Throws<CommandFailedException>(
        () => SnapshotStorageFactory.Open(SnapshotStorageFactory.ParseLocation(text), settings: null));

    public void Dispose() => _folder.Dispose();

    private ISnapshotStorage Open() => SnapshotStorageFactory.Open(new Uri($"file://{File1}"), settings: null);

    private string[] Names() =>
        [.. Directory.EnumerateFiles(Path.GetDirectoryName(File1)!).Select(each => Path.GetFileName(each)).Order()];

    private async Task PutAsync(ISnapshotStorage storage, byte[] content, string owner)
    {
        await using SnapshotDraft draft = storage.OpenDraft(Scratch);
        await draft.File.WriteAsync(content);
        await storage.PutAsync(draft, Label(owner), CancellationToken.None);
    }

    private static SnapshotLabel Label(string owner) => new(owner, "ab", 7, Content.Length);
}
