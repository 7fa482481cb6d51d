using Kv.Backup;
using Kv.Backup.Cli;
using Kv.Testing;
using static Kv.Interop.Tests.Snapshots.Stores.BackupTool;

namespace Kv.Interop.Tests.Archives;

/// <summary>In an encrypted archive, the mark of an earlier cluster stops a later one only with a proof from outside
/// the timelines' records, because those are not signed. In every test, the records say that the running cluster is a
/// later life of the marked one, and the two clusters have different owners.</summary>
public sealed class InheritedMarkTests : IDisposable
{
    private const string Marked = "a";
    private const string Successor = "b";
    private const string Running = "c";
    private const long MarkedRevision = 50;

    private static readonly BackupFormats Formats = new();
    private static readonly DataLink Restore = new(LinkKind.Restore, Marked) { Timeline = 1 };

    private readonly TempDirectory _folder = new();
    private readonly VolumeStore _store = new();

    private ArchiveFolder Archive => new(_store, $"{_folder["archive"][1..]}/");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(1)]
    [InlineData(MarkedRevision + 1000)]
    public async Task A_mark_stops_a_cluster_that_was_installed_empty(long revision) =>
        Assert.Equal(Successor, await LookAsync(Archive.Url, revision, origin: null, isFoundedEmpty: true));

    [Fact]
    public async Task A_mark_stops_a_cluster_whose_members_were_restored_from_an_older_life_in_the_folder()
    {
        DataLink older = Restore with { ClusterId = "d", Url = Archive.Url };

        Assert.Equal(Successor, await LookAsync(Archive.Url, MarkedRevision + 1000, older));
    }

    [Fact]
    public async Task A_mark_stops_a_cluster_whose_members_were_restored_from_the_marked_one() =>
        Assert.Equal(Successor, await LookAsync(Archive.Url, MarkedRevision + 1000, Restore));

    [Theory]
    [InlineData(1)]
    [InlineData(MarkedRevision + 1000)]
    public async Task A_mark_that_was_copied_from_another_folder_only_warns(long revision) =>
        Assert.Null(await LookAsync("s3://bucket/another/", revision, origin: null, isFoundedEmpty: true));

    [Fact]
    public async Task The_old_mark_of_a_site_that_was_promoted_back_only_warns() =>
        Assert.Null(await LookAsync(Archive.Url, MarkedRevision, origin: null));

    [Fact]
    public async Task The_old_mark_also_only_warns_after_that_site_has_restored_the_marked_cluster() =>
        Assert.Null(await LookAsync(Archive.Url, MarkedRevision + 1000, Restore with { TakenOver = Marked }));

    public void Dispose()
    {
        _store.Dispose();
        _folder.Dispose();
    }

    /// <param name="signedFor">The URL of the archive for which the mark was signed.</param>
    /// <param name="revision">The revision of the running cluster.</param>
    /// <param name="origin">What the running cluster's members say about its origin.</param>
    /// <param name="isFoundedEmpty">Whether they say that they have formed it without data.</param>
    /// <returns>The successor for which the running cluster stops; null if it only warns.</returns>
    private async Task<string?> LookAsync(
        string signedFor, long revision, DataLink? origin, bool isFoundedEmpty = false)
    {
        string recipient = await CreateKeyAsync(_folder["key"]);
        string identity = await File.ReadAllTextAsync(_folder["key"], Token);
        var mark = new ReplacementMark(SealedFile.Version, Marked)
        {
            ReplacedBy = Successor,
            Revision = MarkedRevision,
            Owner = "former",
        };
        await Archive.CreateAsync(Archive.ReplacedKey(Marked), mark.Sign(Formats, identity, signedFor), Token);

        var first = new TimelineRecord(
            SealedFile.Version, 1, "00000001-0123abcd", Marked, "former", null, default, default);
        TimelineRecord second = new(SealedFile.Version, 2, "00000002-0123abcd", Running, "east", null, default, default)
        {
            Continues = origin is null ? Restore with { Kind = LinkKind.Empty } : Restore,
        };
        await Archive.CreateAsync(Archive.TimelineKey(1), first, Token);
        await Archive.CreateAsync(Archive.TimelineKey(2), second, Token);

        var start = new BaseRecord(SealedFile.Version, second.Id, "", 1, 1, revision, DateTime.UnixEpoch, "", 0, 1);
        var options = new ArchiverOptions { Owner = second.Owner, Recipients = recipient, Formats = Formats };
        var watcher = new MarkWatcher(Archive, options);
        var progress = new ArchiveProgress(second, [start], LogEnd.Of(start));
        await watcher.StepAsync(progress with { Origin = origin, IsFoundedEmpty = isFoundedEmpty }, Token);
        Assert.True(watcher.IsReplaced);
        return watcher.ReplacedBy;
    }
}
