using System.Globalization;
using Kv.Backup;
using Kv.Testing;

namespace Kv.Node.Tests.Archives;

/// <summary>Tests archives with millions of segments, as a retention that never freed the log has left them.</summary>
public sealed class LargeArchiveTests
{
    private const long Segments = 4_200_000;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task An_archive_with_millions_of_expired_segments_is_listed_and_restored()
    {
        await using var world = new ArchiveWorld(founders: 1);
        ArchiveFolder folder = new(await GrowAsync(world), world.Folder.Prefix);

        ArchiveReader archive = await ArchiveReader.OpenAsync(folder, Token);

        TimelineWindow window = Assert.Single(await Assert.Single(archive.Windows).SplitAsync(folder, Token));
        Assert.Equal((1, null), (window.Timeline.Segments.First, window.Loss));
        using Replay replay = world.CreateReplay(folder);
        Assert.Equal(world.Cluster.Revision, (await archive.ReplayAsync(new RestoreTarget(), replay, Token)).Revision);
    }

    [Fact]
    [OutsideGate("lists and deletes four million files; the gate lists and restores such an archive")]
    public async Task An_archive_with_millions_of_expired_segments_is_followed_and_trimmed()
    {
        await using var world = new ArchiveWorld(founders: 1);
        ExpiredLog store = await GrowAsync(world);
        ArchiveFolder folder = new(store, world.Folder.Prefix);
        using var standby = new SteppedStandby(world) { Folder = folder };
        await standby.CatchUpAsync();

        var retention = new ArchiveRetention(folder, world.Options with { KeepFor = TimeSpan.Zero });
        await retention.RunAsync(await ArchiveContents.ReadAsync(folder, Token), world.Progress!, _ => { }, Token);

        Assert.Equal(Segments, store.Deleted);
        Assert.Equal(world.Cluster.Revision, (await world.RestoreAsync(new RestoreTarget())).Revision);
    }

    [Theory]
    [InlineData(1, Segments)]
    [InlineData(1001, Segments)] // The locks of the oldest files have ended.
    [InlineData(1, Segments - 1000)] // The newest files came after a hold.
    public async Task A_sweep_frees_the_ends_of_millions_of_locked_files_with_few_refusals(long first, long last)
    {
        (long deleted, int refused) = (0, 0);

        await DeletionSweep.RunAsync([new NumberRange(1, Segments)], number =>
        {
            bool isFree = number < first || number > last;
            (deleted, refused) = isFree ? (deleted + 1, refused) : (deleted, refused + 1);
            return Task.FromResult(isFree);
        });

        Assert.Equal(Segments - (last - first + 1), deleted);
        Assert.InRange(refused, 1, 16);
    }

    [Theory]
    [Seeds(20, Few = 5)]
    public async Task Repeated_sweeps_free_all_files_between_scattered_holds(int seed)
    {
        var random = new Random(seed);
        HashSet<long> held = [.. Enumerable.Range(0, 30).Select(_ => random.NextInt64(1, 5000))];
        HashSet<long> files = [.. Enumerable.Range(1, 5000).Select(each => (long)each)];

        for (int pass = 0; pass < 10; pass++)
        {
            var listed = new SegmentSet();
            foreach (long number in files.OrderBy(_ => random.Next()))
                listed.Add(number);
            await DeletionSweep.RunAsync(
                listed.RangesUpTo(5000), number => Task.FromResult(!held.Contains(number) && files.Remove(number)));
        }

        Assert.Equal(held.Order(), files.Order());
    }

    [Fact]
    public void The_numbers_of_millions_of_segments_take_less_than_two_megabytes()
    {
        long before = GC.GetAllocatedBytesForCurrentThread();
        var listed = new SegmentSet();

        // A volume lists its files in no order. The factor is a prime, so each number comes once.
        for (long step = 0; step < Segments; step++)
            listed.Add(1 + (step * 1_000_003 % Segments));

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 2 << 20);
        Assert.Equal([new NumberRange(1, Segments - 5)], listed.RangesUpTo(Segments - 5));
        Assert.Equal((true, false), (listed.Contains(Segments), listed.Contains(Segments + 1)));
    }

    /// <summary>Moves a timeline's log beyond segment <see cref="Segments"/>, and deletes its first base.</summary>
    private static async Task<ExpiredLog> GrowAsync(ArchiveWorld world)
    {
        world.Cluster.Put("k");
        await world.CatchUpAsync();
        (TimelineRecord timeline, IReadOnlyList<BaseRecord> bases, LogEnd end) = world.Progress!;
        await world.KillAsync();
        SegmentHeader last = (await world.Folder.ReadSegmentAsync(timeline.Id, end.Segment, Token)).Header;
        SegmentHeader empty = last with { Sequence = Segments + 1, First = last.Last + 1, Bytes = 0 };
        await world.Folder.CreateAsync(world.Folder.SegmentKey(timeline.Id, empty.Sequence), empty, Token);
        for (long sequence = 1; sequence <= end.Segment; sequence++)
            world.Store.Remove(world.Folder.SegmentKey(timeline.Id, sequence));

        // The archiver finds that the first base has lost its log, and takes another.
        for (int round = 0; round < 4; round++)
        {
            world.Cluster.Put("k");
            await world.CatchUpAsync();
        }

        await world.Folder.DeleteBaseAsync(timeline.Id, bases[0].Name, Token);
        return new ExpiredLog(world.Folder, timeline.Id);
    }

    /// <summary>Adds the first segments of a timeline to a store, without keeping anything for each. They cannot be
    /// read, and must be deleted in order.</summary>
    private sealed class ExpiredLog(ArchiveFolder real, string timeline) : IObjectStore
    {
        public long Deleted { get; private set; }

        public bool KeepsMetadata => true;

        public string UrlOf(string key) => real.Store.UrlOf(key);

        public IAsyncEnumerable<StoredObject> ListAsync(string prefix, CancellationToken cancellationToken)
        {
            IAsyncEnumerable<StoredObject> files = real.Store.ListAsync(prefix, cancellationToken);
            return prefix == real.Prefix ? files.Concat(ListExpired().ToAsyncEnumerable()) : files;
        }

        public Task<StoredObject?> FindAsync(string key, CancellationToken cancellationToken) => IsExpired(key)
            ? Task.FromResult<StoredObject?>(new StoredObject(key, 1, default))
            : real.Store.FindAsync(key, cancellationToken);

        public Task<Stream> OpenAsync(StoredObject stored, CancellationToken cancellationToken) =>
            real.Store.OpenAsync(stored, cancellationToken);

        public Task<bool> CreateAsync(
            string key,
            IReadOnlyDictionary<string, string> metadata,
            Stream content,
            CancellationToken cancellationToken) => real.Store.CreateAsync(key, metadata, content, cancellationToken);

        public Task DeleteAsync(StoredObject stored, CancellationToken cancellationToken)
        {
            if (!IsExpired(stored.Key))
                return real.Store.DeleteAsync(stored, cancellationToken);
            Assert.Equal(++Deleted, SequenceOf(stored.Key));
            return Task.CompletedTask;
        }

        public Task CleanAsync(string key, CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose()
        {
            // The world owns the real store.
        }

        private static long SequenceOf(string key) => long.Parse(key.AsSpan()[^20..^4], CultureInfo.InvariantCulture);

        private bool IsExpired(string key) => key.EndsWith(ArchiveFolder.SegmentEnding, StringComparison.Ordinal)
            && SequenceOf(key) > Deleted && SequenceOf(key) <= Segments;

        private IEnumerable<StoredObject> ListExpired()
        {
            for (long sequence = Deleted + 1; sequence <= Segments; sequence++)
                yield return new StoredObject(real.SegmentKey(timeline, sequence), 1, default);
        }
    }
}
