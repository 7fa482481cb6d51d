using System.Numerics;

namespace Kv.Files.Pages;

/// <summary>A bitmap of free pages. Allocation takes the lowest run that fits, which keeps the file dense so that it
/// can be truncated. Each size class (1, 2, 3-4, 5-8 ... pages) has a hint below which no such run exists, so searches
/// need not start at the beginning.</summary>
internal sealed class FreePages
{
    private const int BitsPerWord = 64;
    private const int ClassCount = 13;
    private const int LongestClassRun = 1 << (ClassCount - 1);

    private ulong[] _words = [];
    private readonly ulong[] _noneBelow = new ulong[ClassCount];
    private ulong _barredFrom;
    private ulong _barredTo;

    public long Count { get; private set; }

    private ulong End => (ulong)_words.Length * BitsPerWord;

    public bool Contains(PageId page) =>
        page.Value < End && ((_words[page.Value / BitsPerWord] >> (int)(page.Value % BitsPerWord)) & 1) != 0;

    public void Add(PageId start, int count)
    {
        Invariant.Require(count > 0);
        ulong end = start.Value + (ulong)count;
        if (end > End)
            Array.Resize(ref _words, Math.Max((int)((end / BitsPerWord) + 1), _words.Length * 2));

        Set(start.Value, count, free: true);
        Count += count;
        LowerHints(start.Value, end);
    }

    /// <summary>Allocates the lowest <paramref name="count"/> consecutive pages that end at or below
    /// <paramref name="limit"/>.</summary>
    public bool TryTake(int count, ulong limit, out PageId start)
    {
        Invariant.Require(count > 0);
        int sizeClass = ClassOf(count);
        ulong at = _noneBelow[sizeClass];
        ulong hint = ulong.MaxValue;
        while (NextRun(at, count, out ulong runStart, out int length))
        {
            if (IsExcluded(ref runStart, ref length, out at))
                continue;

            if (length >= count)
            {
                _noneBelow[sizeClass] = Math.Min(hint, runStart);
                start = new PageId(runStart);
                if (runStart + (ulong)count > limit)
                    return false;

                Set(runStart, count, free: false);
                Count -= count;
                return true;
            }

            // The run is too short for this request, but a smaller one of the same size class may fit.
            if (length >= ShortestOf(sizeClass))
                hint = Math.Min(hint, runStart);
        }

        _noneBelow[sizeClass] = Math.Min(hint, End);
        start = default;
        return false;
    }

    /// <summary>Excludes pages <paramref name="from"/> to <paramref name="to"/> from allocation, so that they can
    /// become one free run.</summary>
    public void ExcludeRange(ulong from, ulong to)
    {
        ClearExcludedRange();
        _barredFrom = from;
        _barredTo = to;
    }

    public void ClearExcludedRange()
    {
        if (_barredTo > _barredFrom)
        {
            ulong first = StartOfRun(_barredFrom);
            foreach (ref ulong hint in _noneBelow.AsSpan())
                hint = Math.Min(hint, first);
        }

        _barredFrom = _barredTo = 0;
    }

    /// <summary>The end of the file's first part that has at most so many free pages, rounded down to a word of the
    /// bitmap.</summary>
    public ulong EndOfDensePart(long freeMax)
    {
        long free = 0;
        for (int word = 0; word < _words.Length; word++)
        {
            free += BitOperations.PopCount(_words[word]);
            if (free > freeMax)
                return (ulong)word * BitsPerWord;
        }

        return End;
    }

    /// <summary>Allocates exactly these pages. Returns false if any of them is not free.</summary>
    public bool TryTakeAt(PageId start, int count)
    {
        for (int page = 0; page < count; page++)
        {
            if (!Contains(new PageId(start.Value + (ulong)page)))
                return false;
        }

        Set(start.Value, count, free: false);
        Count -= count;
        return true;
    }

    /// <summary>Removes the free pages at the end of a file of <paramref name="highWater"/> pages, and returns the new
    /// high water mark.</summary>
    public ulong TrimEnd(ulong highWater)
    {
        while (highWater > PageLayout.FirstDataPage && Contains(new PageId(highWater - 1)))
        {
            highWater--;
            Set(highWater, 1, free: false);
            Count--;
        }

        return highWater;
    }

    /// <summary>All free pages as runs, from <paramref name="from"/> on, in order.</summary>
    public IEnumerable<(PageId Start, int Count)> Runs(PageId from = default)
    {
        ulong at = from.Value;
        while (NextRun(at, int.MaxValue, out ulong start, out int length))
        {
            yield return (new PageId(start), length);
            at = start + (ulong)length;
        }
    }

    // Trims a run at the excluded range, and returns true if nothing remains. The search continues at `next`.
    private bool IsExcluded(ref ulong start, ref int length, out ulong next)
    {
        ulong end = start + (ulong)length;
        next = end;
        if (end <= _barredFrom || start >= _barredTo)
            return false;

        next = _barredTo;
        if (start >= _barredFrom)
            return true;
        length = (int)(_barredFrom - start);
        return false;
    }

    // Finds the first free run at or after a page. Its length is counted only up to `enough`.
    private bool NextRun(ulong from, int enough, out ulong start, out int length)
    {
        start = FindFree(from);
        length = 0;
        if (start >= End)
            return false;

        ulong limit = Math.Min(End, start + (ulong)enough);
        ulong end = start;
        while (end < limit)
        {
            ulong word = ~_words[end / BitsPerWord] >> (int)(end % BitsPerWord);
            if (word != 0)
            {
                end += (ulong)BitOperations.TrailingZeroCount(word);
                break;
            }

            end = ((end / BitsPerWord) + 1) * BitsPerWord;
        }

        length = (int)(Math.Min(end, limit) - start);
        return true;
    }

    private ulong FindFree(ulong from)
    {
        ulong at = from;
        while (at < End)
        {
            ulong word = _words[at / BitsPerWord] >> (int)(at % BitsPerWord);
            if (word != 0)
                return at + (ulong)BitOperations.TrailingZeroCount(word);
            at = ((at / BitsPerWord) + 1) * BitsPerWord;
        }

        return End;
    }

    private void Set(ulong start, int count, bool free)
    {
        ulong at = start;
        ulong end = start + (ulong)count;
        while (at < end)
        {
            int shift = (int)(at % BitsPerWord);
            int bits = (int)Math.Min((ulong)(BitsPerWord - shift), end - at);
            ulong mask = (bits == BitsPerWord ? ulong.MaxValue : (1UL << bits) - 1) << shift;
            ref ulong word = ref _words[at / BitsPerWord];

            // A double free or a double allocation would corrupt the tree.
            Invariant.Require((word & mask) == (free ? 0 : mask));
            word ^= mask;
            at += (ulong)bits;
        }
    }

    private void LowerHints(ulong start, ulong end)
    {
        ulong low = StartOfRun(start);
        ulong high = end;
        ulong highest = Math.Min(End, low + LongestClassRun);
        while (high < highest && Contains(new PageId(high)))
            high++;

        int length = (int)Math.Min(high - low, LongestClassRun);
        for (int sizeClass = ClassOf(length); sizeClass >= 0; sizeClass--)
            _noneBelow[sizeClass] = Math.Min(_noneBelow[sizeClass], low);
    }

    // Look back no further than the largest size class. The hints already cover any longer free run.
    private ulong StartOfRun(ulong page)
    {
        ulong lowest = page > LongestClassRun ? page - LongestClassRun : 0;
        while (page > lowest && Contains(new PageId(page - 1)))
            page--;
        return page;
    }

    private static int ClassOf(int count) =>
        Math.Min(BitOperations.Log2((uint)count - 1) + (count > 1 ? 1 : 0), ClassCount - 1);

    private static int ShortestOf(int sizeClass) => sizeClass == 0 ? 1 : (1 << (sizeClass - 1)) + 1;
}
