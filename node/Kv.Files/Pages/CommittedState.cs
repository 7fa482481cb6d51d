using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using static Kv.Files.Pages.PageLayout;

namespace Kv.Files.Pages;

/// <summary>One committed version of the tree. Its pages do not change while it is pinned. Each reader pins it, and so
/// does the writer while a meta page refers to it, so both meta pages always lead to a complete tree.</summary>
internal sealed unsafe class CommittedState
{
    private readonly MappedView _view;
    private readonly string _path;
    private readonly byte* _start;
    private readonly ulong _highWater;
    private readonly ulong _pageSize;

    // Starts with the writer's pin. Once the count reaches zero, the state cannot be pinned again.
    private int _pins = 1;

    public CommittedState(string path, Meta meta, MappedView view)
    {
        Meta = meta;
        _view = view;
        _path = path;
        _start = view.Start;
        _highWater = meta.HighWater;
        _pageSize = (ulong)meta.PageSize;
        view.Share();
    }

    public Meta Meta { get; }

    public ulong Id => Meta.TransactionId;

    public string Path => _path;

    public IFileView View => _view.File;

    public bool FitsInCache => Meta.Length <= _view.CacheBytes;

    /// <summary>The page runs that no later state references. Only the writer accesses this list.</summary>
    public List<FreedRun> PendingFree { get; } = [];

    /// <summary>The number of pins, including the writer's.</summary>
    public int Pins => Volatile.Read(ref _pins);

    /// <summary>Sees each page before <see cref="Locate"/> touches it.</summary>
    public Action<PageId>? Probe { get; private init; }

    /// <summary>The same tree without the <see cref="Probe"/>. It is valid while this state is pinned.</summary>
    public CommittedState Unprobed { get => field ?? this; private init; }

    /// <summary>Returns the same tree with a <see cref="Probe"/>. The caller unpins it, and pins this state meanwhile.
    /// </summary>
    public CommittedState With(Action<PageId> probe) => new(_path, Meta, _view) { Probe = probe, Unprobed = Unprobed };

    public bool TryPin()
    {
        int pins = Volatile.Read(ref _pins);
        while (pins > 0)
        {
            int found = Interlocked.CompareExchange(ref _pins, pins + 1, pins);
            if (found == pins)
                return true;
            pins = found;
        }

        return false;
    }

    public void Unpin()
    {
        int left = Interlocked.Decrement(ref _pins);
        Invariant.Require(left >= 0);
        if (left == 0)
            _view.Release();
    }

    /// <summary>The page <paramref name="id"/>, a leaf or a branch.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public Page GetPage(PageId id)
    {
        byte* start = Locate(id);
        ulong bytes = (*(uint*)(start + OverflowOffset) + 1UL) * _pageSize;
        int flags = *(ushort*)(start + FlagsOffset);
        uint count = *(ushort*)(start + CountOffset);
        if (flags is not (LeafFlag or BranchFlag) || HeaderBytes + (count * ElementBytes) > bytes)
            ThrowBadHeader(id, flags);
        return new Page(this, start, bytes);
    }

    /// <summary>Returns the address of a page of any kind, after checking its bounds and the ID in its header.
    /// </summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public byte* Locate(PageId id)
    {
        Probe?.Invoke(id);
        ulong page = id.Value;
        if (page < FirstDataPage || page >= _highWater)
            ThrowCorrupt(id, $"the page is outside the range of data pages (high water mark {_highWater})");

        byte* start = _start + (page * _pageSize);
        if (*(ulong*)start != page || *(uint*)(start + OverflowOffset) >= _highWater - page)
            ThrowMisplaced(id);
        return start;
    }

    /// <summary>Prefetches a leaf's header and first keys, assuming that it is laid out like another leaf.</summary>
    public void Prefetch(PageId id, in Page similar)
    {
        const int KeysMax = 8;
        if (id.Value >= _highWater)
            return;
        byte* start = _start + (id.Value * _pageSize);
        CpuCache.Prefetch(start);
        for (int index = 0; index < Math.Min(similar.Count, KeysMax); index++)
            CpuCache.Prefetch(start + similar.KeyOffset(index));
    }

    [DoesNotReturn]
    public void ThrowCorrupt(PageId page, string finding) =>
        CorruptDataException.Throw(DamagedPart.Database, $"{_path}, page {page}", finding);

    private void ThrowBadHeader(PageId id, int flags)
    {
        bool isKnown = flags is LeafFlag or BranchFlag;
        ThrowCorrupt(id, isKnown
            ? "the elements do not fit in the page"
            : $"the page is neither a leaf nor a branch: flags {flags:x}");
    }

    private void ThrowMisplaced(PageId id)
    {
        ulong found = *(ulong*)(_start + (id.Value * _pageSize));
        ThrowCorrupt(id, found != id.Value
            ? $"the page header has the wrong ID {found}"
            : "the page extends past the high water mark");
    }
}

/// <summary>Consecutive pages that become free when no reader can see them. They are visible from transaction
/// <paramref name="AllocatedIn"/> up to the state that lists the run.</summary>
internal readonly record struct FreedRun(PageId Start, int Count, ulong AllocatedIn);
