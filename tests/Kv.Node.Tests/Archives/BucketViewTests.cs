using Google.Protobuf;
using Kv.Backup;
using Kv.Primitives;
using static System.StringComparison;

namespace Kv.Node.Tests.Archives;

/// <summary>Restores from a versioned bucket whose files another client has changed.</summary>
public sealed class BucketViewTests : IAsyncDisposable
{
    private readonly ArchiveWorld _world = new(founders: 1);

    public BucketViewTests() => _world.Store.KeepsVersions = true;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private MemoryStore Store => _world.Store;

    [Theory]
    [InlineData("was hidden")]
    [InlineData("was replaced")]
    public async Task Whichever_file_is_changed_a_restore_has_every_write_or_names_the_file(string finding)
    {
        await WriteAsync(segments: 3);
        DateTime before = Pass();
        int refusals = 0;

        foreach (string key in Store.Keys.ToList())
        {
            byte[] original = Store[key];
            if (finding == "was hidden")
                Store.Remove(key);
            else
                Store[key] = [1];

            Assert.Equal(4, (await RestoreAsync(before)).Revision);
            try
            {
                Assert.Equal(4, (await RestoreAsync()).Revision);
            }
            catch (IOException refusal)
            {
                Assert.StartsWith($"memory://{key} {finding}", refusal.Message, Ordinal);
                refusals++;
            }

            Store.Revert(key);
            Assert.Equal(original, Store[key]);
        }

        Assert.InRange(refusals, 5, 6); // The base, its record, and the segments.
    }

    [Fact]
    public async Task A_well_formed_replacement_is_refused_until_a_later_time_accepts_it()
    {
        await WriteAsync(segments: 2);
        Pass();
        Store.Remove(Store.Keys.Last(key => key.EndsWith(".log", Ordinal)));
        await _world.KillAsync();
        await WriteAsync(segments: 1);

        await MustFailAsync(() => RestoreAsync(), ".log was replaced");
        Assert.Equal(2, (await RestoreAsync(target: new() { Revision = 2 })).Revision);
        RestorePoint accepted = await RestoreAsync(Pass());
        Assert.Equal(4, accepted.Revision);
        Assert.Contains(".log was replaced", accepted.Warning, Ordinal);
    }

    [Fact]
    public async Task The_past_has_its_own_last_deletion_although_the_cluster_is_ahead()
    {
        await WriteAsync(segments: 1);
        _world.Cluster.Propose(new() { DeleteRange = new() { Key = ByteString.CopyFromUtf8("k") } });
        await WriteAsync(segments: 1);
        DateTime before = Pass();
        await WriteAsync(segments: 1);
        var target = new RestoreTarget { DeletedKey = "k"u8.ToArray(), ClusterRevision = 9 };

        RestorePoint point = await RestoreAsync(before, target);

        Assert.Equal(2, point.Revision);
        Assert.EndsWith("has reached revision 9. Later deletions of the key are ignored.", point.Warning, Ordinal);
        Exception refusal = await Assert.ThrowsAsync<CommandFailedException>(() => RestoreAsync(target: target));
        Assert.Contains("it may lack the last deletion", refusal.Message, Ordinal);
    }

    [Fact]
    public async Task A_hidden_newest_timeline_is_not_passed_over()
    {
        await WriteAsync(segments: 1);
        await _world.RestoreInPlaceAsync(new RestoreTarget());
        await WriteAsync(segments: 1);
        DateTime before = Pass();

        Store.Keys.Where(key => key.Contains("/00000002", Ordinal)).ToList().ForEach(Store.Remove);

        await MustFailAsync(() => RestoreAsync(), "00000002.json was hidden");
        Assert.Equal(1, (await RestoreAsync(target: new() { Timeline = 1 })).Timeline);
        Assert.Equal(2, (await RestoreAsync(before)).Timeline);
    }

    [Fact]
    public async Task An_archive_that_began_again_in_an_emptied_folder_restores_with_a_warning()
    {
        await WriteAsync(segments: 1);
        DateTime before = Pass();
        await _world.KillAsync();
        Store.Keys.ToList().ForEach(Store.Remove);
        await WriteAsync(segments: 1);

        RestorePoint point = await RestoreAsync();

        Assert.Equal((3, 2), (point.Revision, (await RestoreAsync(before)).Revision));
        Assert.Contains("00000001.json was replaced", point.Warning, Ordinal);
    }

    [Fact]
    public async Task Repeated_uploads_raise_no_alarm_and_segments_share_their_listings()
    {
        await WriteAsync(segments: 20);
        Store.Keys.ToList().ForEach(key => Store[key] = [.. Store[key]]);
        int listings = 0;
        Store.Asked = (verb, _) => Interlocked.Add(ref listings, verb == "versions" ? 1 : 0);

        Assert.StartsWith("The archive ends at revision 21", (await RestoreAsync()).Warning, Ordinal);
        Assert.InRange(listings, 1, 10);
    }

    [Fact]
    public async Task A_bucket_without_versions_does_not_pass_for_its_past()
    {
        Store.KeepsVersions = false;
        await WriteAsync(segments: 2);
        DateTime before = Pass();

        Store[Store.Keys.Last(key => key.EndsWith(".log", Ordinal))] = [1];

        await MustFailAsync(() => RestoreAsync(before), "it kept no versions");
    }

    [Fact]
    public async Task An_older_snapshot_does_not_become_the_newest_by_a_deletion_or_a_false_date()
    {
        foreach (string name in new[] { "1.db", "2.db", "3.db" })
            await PutSnapshotAsync(name, Pass());
        DateTime before = Pass();
        Store.Remove("1.db");
        Assert.Equal("3.db", (await FindNewestAsync()).Path);

        Store.Remove("3.db");
        await MustFailAsync(() => FindNewestAsync(), "3.db was hidden");
        await PutSnapshotAsync("3.db", DateTime.UnixEpoch);
        await MustFailAsync(() => FindNewestAsync(), "3.db was replaced");
        Assert.Equal("3.db", (await FindNewestAsync(before)).Path);
    }

    [Fact]
    public async Task The_retention_of_a_restored_cluster_does_not_block_the_snapshots_of_its_earlier_ID()
    {
        await PutSnapshotAsync("1.db", Pass(), clusterId: "a");
        await PutSnapshotAsync("2.db", Pass(), clusterId: "b");
        Store.Remove("2.db");
        await MustFailAsync(() => FindNewestAsync(clusterId: "a"), "2.db was hidden");

        await PutSnapshotAsync("3.db", Pass(), clusterId: "b");

        Assert.Equal("1.db", (await FindNewestAsync(clusterId: "a")).Path);
    }

    [Fact]
    public async Task A_failed_attempt_that_outlasts_its_timeline_raises_no_alarm()
    {
        _world.Options = _world.Options with { KeepFor = TimeSpan.FromSeconds(20) };
        await WriteAsync(segments: 1);
        Store["a/00000001-00000000/bases/20260101T000000Z-00000000.begun"] = [1];
        await _world.RestoreInPlaceAsync(new RestoreTarget());
        await WriteAsync(segments: 20);

        Assert.DoesNotContain(_world.Folder.TimelineKey(1), Store.Keys);
        Assert.StartsWith("The archive ends", (await RestoreAsync()).Warning, Ordinal);
    }

    [Theory]
    [InlineData("/log")]
    [InlineData("/timelines")]
    public async Task A_folder_that_MinIO_hides_behind_a_file_does_not_pass_for_empty(string ending)
    {
        await WriteAsync(segments: 2);
        DateTime before = Pass();
        string folder = Path.GetDirectoryName(Store.Keys.First(key => key.Contains(ending, Ordinal)))!;
        Store[folder] = [1];
        Assert.Equal(3, (await RestoreAsync(before)).Revision);

        Store.Listed = keys => keys.Where(key => !key.StartsWith($"{folder}/", Ordinal));

        foreach (DateTime? asOf in new DateTime?[] { null, before })
        {
            Exception refusal = await Assert.ThrowsAnyAsync<Exception>(() => RestoreAsync(asOf));
            Assert.Contains($"{folder} is a file that hides the folder", refusal.Message, Ordinal);
        }

        Assert.Contains("lists no version", (await RestoreAsync(target: new() { Revision = 2 })).Warning, Ordinal);
    }

    [Fact]
    public async Task A_known_change_does_not_silence_a_failed_listing()
    {
        (Store["a"], Store["b"]) = ([1], [1]);
        Store.Remove("a");
        using var view = new BucketView(Store, asOf: null);
        await view.FindAsync("a", Token);
        Store.Listed = _ => throw new IOException("slow down");

        await view.FindAsync("b", Token);

        Assert.Matches("could not be detected: slow down.*a was hidden", view.Warning);
    }

    [Fact]
    public async Task A_label_that_may_not_be_read_is_not_called_changed()
    {
        await PutSnapshotAsync("1.db", Pass());
        Store.Asked = (verb, key) =>
        {
            if (verb == "read")
                throw new StoreDeniedException(key, verb, cause: null);
        };

        await Assert.ThrowsAsync<StoreDeniedException>(() => FindNewestAsync());
        Store.ForgetMetadata();
        Assert.Matches("denied", (await Assert.ThrowsAsync<CommandFailedException>(() => FindNewestAsync())).Message);
    }

    public ValueTask DisposeAsync() => _world.DisposeAsync();

    private static async Task MustFailAsync(Func<Task> read, string error) =>
        Assert.Contains(error, (await Assert.ThrowsAsync<IOException>(read)).Message, Ordinal);

    private DateTime Pass()
    {
        _world.Cluster.Pass(1);
        return _world.Now;
    }

    private async Task WriteAsync(int segments)
    {
        if (!Store.Keys.Any())
            await _world.CatchUpAsync();
        for (int segment = 0; segment < segments; segment++)
        {
            _world.Cluster.Put("k");
            await _world.CatchUpAsync();
        }
    }

    private async Task PutSnapshotAsync(string key, DateTime time, string? clusterId = null)
    {
        using var content = new MemoryStream(BitConverter.GetBytes(time.Ticks));
        SnapshotLabel Describe(string hash, long size) =>
            new("me", hash, Revision: 1, size) { Time = time, ClusterId = clusterId };
        await new SnapshotStorage(Store, key).PutAsync("me", content, Describe, Token);
    }

    private Task<CatalogEntry> FindNewestAsync(DateTime? asOf = null, string? clusterId = null) =>
        BackupReader.ReadAsync(Store, asOf, view => new SnapshotCatalog(view, "").FindNewestAsync(clusterId, Token));

    private Task<RestorePoint> RestoreAsync(DateTime? asOf = null, RestoreTarget? target = null) =>
        BackupReader.ReadAsync(Store, asOf, async view =>
        {
            var folder = new ArchiveFolder(view, _world.Folder.Prefix);
            using Replay replay = _world.CreateReplay(folder);
            return await (await ArchiveReader.OpenAsync(folder, Token)).ReplayAsync(target ?? new(), replay, Token);
        });
}
