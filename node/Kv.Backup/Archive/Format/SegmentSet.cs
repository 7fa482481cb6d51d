namespace Kv.Backup;

/// <summary>The numbers from <paramref name="First"/> to <paramref name="Last"/>, including both.</summary>
internal readonly record struct NumberRange(long First, long Last)
{
    public long Count => Last - First + 1;
}

/// <summary>The numbers of a timeline's listed segments. The set takes about one bit for each segment, in whatever
/// order the listing names them, so that the log of many years fits in the memory of a small pod.</summary>
internal sealed class SegmentSet
{
    public const int NumbersPerPage = 1024;

    private const int NumbersPerWord = 64;

    private readonly Dictionary<long, ulong[]> _pages = [];

    /// <summary>A measure of the set's memory. A page takes about 180 bytes.</summary>
    public int PageCount => _pages.Count;

    public void Add(long number)
    {
        if (!_pages.TryGetValue(number / NumbersPerPage, out ulong[]? page))
            _pages[number / NumbersPerPage] = page = new ulong[NumbersPerPage / NumbersPerWord];
        page[WordOf(number)] |= BitOf(number);
    }

    public bool Contains(long number) =>
        _pages.TryGetValue(number / NumbersPerPage, out ulong[]? page) && (page[WordOf(number)] & BitOf(number)) != 0;

    /// <summary>The unbroken ranges among the numbers up to <paramref name="last"/>, lowest first.</summary>
    public IEnumerable<NumberRange> RangesUpTo(long last)
    {
        NumberRange? open = null;
        foreach (long number in InOrder().TakeWhile(each => each <= last))
        {
            if (open is { } ended && ended.Last + 1 < number)
            {
                yield return ended;
                open = null;
            }

            open = new NumberRange(open?.First ?? number, number);
        }

        if (open is { } rest)
            yield return rest;
    }

    private static long WordOf(long number) => number % NumbersPerPage / NumbersPerWord;

    private static ulong BitOf(long number) => 1UL << (int)(number % NumbersPerWord);

    private IEnumerable<long> InOrder()
    {
        foreach ((long pageNumber, ulong[] page) in _pages.OrderBy(each => each.Key))
        {
            long first = pageNumber * NumbersPerPage;
            for (long number = first; number < first + NumbersPerPage; number++)
            {
                if ((page[WordOf(number)] & BitOf(number)) != 0)
                    yield return number;
            }
        }
    }
}
