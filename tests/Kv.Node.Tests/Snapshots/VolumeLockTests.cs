using Kv.Backup;
using Kv.Testing;

namespace Kv.Node.Tests.Snapshots;

/// <summary>An archiver, retention and restores use one volume at the same time.</summary>
public sealed class VolumeLockTests : IDisposable
{
    private const string Content = "all the keys";

    private static readonly TimeSpan Second = TimeSpan.FromSeconds(1);

    private readonly TempDirectory _folder = new();
    private readonly ManualTime _time = new();
    private readonly VolumeStore _store;
    private readonly StoredObject _file;

    public VolumeLockTests()
    {
        File.WriteAllText(_folder["one"], Content);
        _store = new VolumeStore(_time);
        _file = new StoredObject(_folder["one"][1..], Content.Length, default);
    }

    [Fact]
    public async Task A_read_waits_for_the_writer()
    {
        Task<Stream> opening;
        await using (LockAsWriter())
        {
            opening = _store.OpenAsync(_file, CancellationToken.None);
            Assert.False(opening.IsCompleted);
        }

        _time.Advance(Second);

        using var reader = new StreamReader(await opening);
        Assert.Equal(Content, await reader.ReadToEndAsync());
    }

    [Fact]
    public async Task The_wait_for_a_hung_writer_ends_at_the_limit_or_when_it_is_cancelled()
    {
        await using FileStream writer = LockAsWriter();
        using var stop = new CancellationTokenSource();
        Task cancelled = _store.OpenAsync(_file, stop.Token);
        Task patient = _store.OpenAsync(_file, CancellationToken.None);

        await stop.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => cancelled);
        _time.Advance(TimeSpan.FromMinutes(2));

        IOException fault = await Assert.ThrowsAsync<IOException>(() => patient);
        Assert.Contains("/one locked for 2 minutes", fault.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_missing_file_is_reported_without_a_wait()
    {
        File.Delete(_folder["one"]);

        Task opening = _store.OpenAsync(_file, CancellationToken.None);

        Assert.True(opening.IsCompleted);
        await Assert.ThrowsAsync<FileNotFoundException>(() => opening);
    }

    [Fact]
    public async Task A_deletion_waits_for_a_reader_and_leaves_nothing()
    {
        Task deleting;
        using (var reader = new StreamReader(await _store.OpenAsync(_file, CancellationToken.None)))
        {
            deleting = _store.DeleteAsync(_file, CancellationToken.None);
            Assert.Equal(Content, await reader.ReadToEndAsync());
        }

        _time.Advance(Second);
        await deleting;

        Assert.Empty(Directory.EnumerateFiles(_folder.Path));
    }

    [Fact]
    public async Task A_deletion_that_gives_up_leaves_the_file_under_its_name()
    {
        await using Stream reader = await _store.OpenAsync(_file, CancellationToken.None);
        Task deleting = _store.DeleteAsync(_file, CancellationToken.None);

        _time.Advance(TimeSpan.FromMinutes(2));

        await Assert.ThrowsAsync<IOException>(() => deleting);
        Assert.Equal(Content, await File.ReadAllTextAsync(_folder["one"]));
    }

    [Fact]
    public async Task A_record_or_label_that_is_deleted_while_a_read_waits_counts_as_absent()
    {
        await File.WriteAllTextAsync(_folder["one.label"], Content);
        await using var deleter = new FileStream(_folder["one.label"], FileMode.Open, FileAccess.Write, FileShare.None);
        var record = new ArchiveFolder(_store, "").TryReadAsync<BaseRecord>(deleter.Name[1..], CancellationToken.None);
        var snapshot = new SnapshotStorage(_store, _file.Key).GetAsync(CancellationToken.None);

        File.Delete(deleter.Name);
        _time.Advance(Second);

        Assert.Null(await record);
        Assert.Null((await snapshot).Label);
    }

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    private FileStream LockAsWriter() => new(_folder["one"], FileMode.Open, FileAccess.ReadWrite, FileShare.None);
}
