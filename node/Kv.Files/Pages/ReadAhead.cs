using System.Runtime.CompilerServices;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>Loads the leaves that a scan will reach next. The kernel would load the neighbors in the file instead,
/// which in an aged store are unrelated pages. The window grows with the scan, so a short scan wastes little. It is a
/// mutable struct, and starts empty.</summary>
internal unsafe struct ReadAhead
{
    private const int FirstPages = 8;
    private const int Growth = 4;
    private const int WindowPagesMax = 1024;
    private const int LeavesMax = 256;
    private const int LargeValueBytes = 32 * 1024;
    private const int JumpsBetweenLooks = 64;
    private const long AroundPages = 64;

    private long _passedPages;

    // The count of passed pages at the end of the current window.
    private long _windowEnd;

    /// <summary>Begins to read a run of pages.</summary>
    public static void Load(CommittedState state, long page, long count) =>
        state.View.Load(page * state.Meta.PageSize, count * state.Meta.PageSize);

    /// <summary>Loads a large value in a few reads, instead of one for each page.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void OnValue(CommittedState state, ReadOnlySpan<byte> value)
    {
        if (value.Length >= LargeValueBytes)
            LoadValue(state.View, value);
    }

    /// <summary>A long range of scattered rows will need much of the file. If the file fits in memory, this loads a
    /// leaf's neighbors with it.</summary>
    /// <returns>The count to pass with the next jump.</returns>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static int OnJump(CommittedState state, in Page leaf, int jumps) =>
        jumps < JumpsBetweenLooks ? jumps + 1 : TryLoadAround(state, (long)leaf.Id.Value) ? jumps : 0;

    /// <summary>Call it when the scan steps forward to a child of a branch.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public void OnChild(CommittedState state, in Page branch, int index, in Page child)
    {
        if (!child.IsLeaf)
            return;
        _passedPages += child.PageCount;
        if (_passedPages > _windowEnd && _passedPages >= FirstPages)
            OpenWindow(state, branch, index, child.PageCount);
    }

    private static bool TryLoadAround(CommittedState state, long page)
    {
        if (!state.FitsInCache || !state.View.IsCold())
            return false;
        Load(state, page - (page % AroundPages), AroundPages);
        return true;
    }

    private static void LoadValue(IFileView view, ReadOnlySpan<byte> value)
    {
        if (!view.IsCold())
            return;
        fixed (byte* start = value)
            view.Load(start - view.Start, value.Length);
    }

    // A leaf's length is in its own header. A short gap to the next leaf is probably the rest of it.
    private static void LoadHeaders(CommittedState state, in Page branch, int first, int count, long gapMax)
    {
        Span<long> pages = stackalloc long[count];
        for (int index = 0; index < count; index++)
            pages[index] = ChildOf(state, branch, first + index);
        pages.Sort();
        for (int from = 0, last = 0; last < count; last++)
        {
            if (last + 1 < count && pages[last + 1] - pages[last] <= gapMax)
                continue;
            Load(state, pages[from], pages[last] - pages[from] + 1);
            from = last + 1;
        }
    }

    // Waits for a leaf's header, and returns the leaf's number of pages. Damage is left for the scan to report.
    private static long LoadRest(CommittedState state, long page)
    {
        if (state.Probe is not null && !state.View.TryMap(page * state.Meta.PageSize, HeaderBytes))
            return 1;
        byte* header = state.View.Start + (page * state.Meta.PageSize);
        long overflow = *(long*)header == page ? *(uint*)(header + OverflowOffset) : 0;
        if (overflow == 0 || page + overflow >= (long)state.Meta.HighWater)
            return 1;
        Load(state, page + 1, overflow);
        return overflow + 1;
    }

    private static long ChildOf(CommittedState state, in Page branch, int index) =>
        branch.Child(index).Value < state.Meta.HighWater ? (long)branch.Child(index).Value : 0;

    private void OpenWindow(CommittedState state, in Page branch, int index, int leafPages)
    {
        // Asking costs a system call, so a scan of cached pages does it rarely.
        if (!state.View.IsCold())
        {
            _windowEnd = _passedPages + LeavesMax;
            return;
        }

        long window = Math.Min(Growth * _passedPages, WindowPagesMax);
        int count = (int)Math.Min(Math.Clamp(window / leafPages, 1, LeavesMax), branch.Count - index);
        LoadHeaders(state, branch, index, count, gapMax: leafPages);
        _windowEnd = _passedPages - leafPages;
        for (int next = index; next < index + count && _windowEnd < _passedPages + window; next++)
            _windowEnd += LoadRest(state, ChildOf(state, branch, next));
    }
}
