using System.Collections;

namespace Kv.Files.Pages;

/// <summary>A page that a scrub step reads back.</summary>
/// <param name="Bucket">Null if the survey has checked the page's contents already.</param>
internal readonly record struct ScrubPage(PageId Id, UnreadLeaves? Bucket);

/// <summary>The pages of one step, and the part of the file that probably holds all of them.</summary>
internal sealed record ScrubSlice(IReadOnlyList<ScrubPage> Pages, long Offset, int Bytes);

/// <summary>The state of a slow pass that reads one commit back from the disk, in the order of the file.
/// <para>The pass takes hours, so it must not pin that commit. It need not: a page stays as it is until a commit frees
/// it. If the pass has not read it by then, that commit adds the page's rows to the sum (<see cref="OnFreed"/>). Pages
/// that are written meanwhile are left to the next pass, so a pass ends however fast the file grows.</para>
/// <para>The writer and one step can use this class at the same time.</para></summary>
internal sealed class ScrubPass(Meta meta)
{
    private const int SliceBytes = 128 * 1024;

    private readonly Lock _lock = new();
    private readonly BitArray _surveyed = new(checked((int)meta.HighWater));
    private List<PageId>? _freedDuringSurvey = [];
    private UnreadLeaves[] _buckets = [];
    private CorruptDataException? _damage;
    private ulong _nextPage;
    private uint _sum;

    /// <summary>Whether a step was taken but not completed. The sum then cannot match the checksum.</summary>
    public bool HasGap { get; private set; }

    public bool IsAllTaken => _nextPage == meta.HighWater;

    /// <summary>Checks the pages that the survey left unread, and returns their share of the checksum.</summary>
    public static uint Check(CommittedState state, IReadOnlyList<ScrubPage> pages)
    {
        uint sum = 0;
        foreach ((PageId id, UnreadLeaves? bucket) in pages)
        {
            if (bucket is not null)
                sum = unchecked(sum + CheckLeaf(state, bucket, id));
        }

        return sum;
    }

    /// <summary>Marks the next pages as read. Call between commits, and read them from the current one.</summary>
    /// <returns>Null for the first step, which must call <see cref="Survey"/>.</returns>
    public ScrubSlice? Take()
    {
        lock (_lock)
        {
            HasGap = true;
            if (_freedDuringSurvey is not null)
                return null;

            SkipToUnread();
            long offset = (long)_nextPage * meta.PageSize;
            var pages = new List<ScrubPage>();
            while (!IsAllTaken && ((long)_nextPage * meta.PageSize) - offset < SliceBytes)
            {
                var id = new PageId(_nextPage++);
                pages.Add(new ScrubPage(id, TakePage(id)));
                SkipToUnread();
            }

            long bytes = ((long)_nextPage * meta.PageSize) - offset;
            return new ScrubSlice(pages, offset, (int)Math.Min(bytes, 2 * SliceBytes));
        }
    }

    /// <summary>Finds the pages of the pass's commit. Returns the sum of the rows that it has read on the way.
    /// </summary>
    public uint Survey(CommittedState state, Action? onProgress, CancellationToken cancellation)
    {
        var pass = new FilePass(state, new FilePassOptions
        {
            OnPage = NoteSurveyed,
            OnProgress = _ => onProgress?.Invoke(),
            Cancellation = cancellation,
        });
        UnreadLeaves[] buckets = pass.FinishSurvey();
        List<ScrubPage> freed;
        lock (_lock)
        {
            _buckets = buckets;
            freed = [.. (_freedDuringSurvey ?? []).Select(id => new ScrubPage(id, TakePage(id)))];
            _freedDuringSurvey = null;
        }

        return unchecked(pass.Sum + Check(state, freed));
    }

    /// <summary>Call it for each commit. The freed pages are in memory, because the commit has just copied them.
    /// </summary>
    /// <param name="before">The state that the commit replaces.</param>
    public void OnFreed(CommittedState before, IReadOnlyList<FreedRun> freed)
    {
        lock (_lock)
        {
            try
            {
                foreach (FreedRun run in freed)
                    AddFreed(before, run);
            }
            catch (CorruptDataException damage)
            {
                _damage ??= damage; // the commit is durable and must complete, so the next step reports it
            }
        }
    }

    /// <exception cref="CorruptDataException">A commit has met damage, or the complete sum is wrong.</exception>
    public void EndStep(string path, uint sum)
    {
        lock (_lock)
        {
            if (_damage is not null)
                throw _damage;
            _sum = unchecked(_sum + sum);
            if (IsAllTaken && meta.RowSum is { } expected && expected != _sum)
                CorruptDataException.Throw(DamagedPart.Database, path, PageFile.WrongRows);
            HasGap = false;
        }
    }

    private static uint CheckLeaf(CommittedState state, UnreadLeaves bucket, PageId id)
    {
        Page leaf = state.GetPage(id);
        if (!leaf.IsLeaf)
            state.ThrowCorrupt(leaf.Id, "a branch page is in the place of a leaf");
        PageCheck.RequireOrder(state, bucket.RootIn(state), leaf);
        return PageCheck.SumRows(leaf, bucket.Seed);
    }

    private void AddFreed(CommittedState before, FreedRun run)
    {
        if (_freedDuringSurvey is not null)
            _freedDuringSurvey.Add(run.Start);
        else if (TakePage(run.Start) is { } bucket)
            _sum = unchecked(_sum + CheckLeaf(before, bucket, run.Start));
    }

    private void NoteSurveyed(Page page, bool isInline)
    {
        if (!isInline)
            _surveyed[(int)page.Id.Value] = true;
    }

    // Marks a page as read. Returns its bucket if its rows are still missing from the sum.
    private UnreadLeaves? TakePage(PageId id)
    {
        if (id.Value < meta.HighWater)
            _surveyed[(int)id.Value] = false;
        foreach (UnreadLeaves bucket in _buckets)
        {
            if (bucket.TryTake(id))
                return bucket;
        }

        return null;
    }

    private void SkipToUnread()
    {
        while (!IsAllTaken && !IsUnread(new PageId(_nextPage)))
            _nextPage++;
    }

    private bool IsUnread(PageId id)
    {
        foreach (UnreadLeaves bucket in _buckets)
        {
            if (bucket.Contains(id))
                return true;
        }

        return _surveyed[(int)id.Value];
    }
}
