using System.Runtime.InteropServices;
using Kv.Files;
using Kv.Files.Pages;

namespace Kv.Store;

/// <summary>Executes range requests. It scans the index in short steps under the index lock, and fetches rows outside
/// the lock because that may read from disk. Sorting and filtering use the index, so only the returned rows are
/// fetched, except when sorting by value.</summary>
internal ref struct RangeReader
{
    // A step does a few thousand comparisons and copies, which holds the index lock for well under its limit of 100 µs.
    private const int StepSlots = 512;

    // A list that grew larger than this is not kept for the thread's next read.
    private const int StatesKeptMax = 16 << 10;

    // Keys-only results are built from the index, which is fastest, but their size is not known beforehand. Beyond this
    // part of the limit on responses, they refer to the rows instead, as other results do.
    private const int BuiltPart = 16;

    // A sorted range does not know which keys it will return. Building this many costs about as much as fetching one.
    private const int BuiltPerReturned = 4;

    // A per-thread buffer for index results, reused across reads.
    [ThreadStatic]
    private static List<KeyState>? _statesOfThread;

    private readonly KeySpace _space;
    private readonly KeyIndex _index;
    private readonly long _at;
    private readonly StoreView _view;
    private readonly RangeRequestView _request;
    private readonly RangeReply _reply;
    private readonly List<KeyState> _states;
    private readonly long _builtBytesMax;

    private RangeReader(
        KeySpace space, in ReadPoint point, long at, RangeRequestView request, RangeReply reply, long heldBytes = 0)
    {
        _builtBytesMax = (space.AnswerBytesMax / BuiltPart) - heldBytes;
        _space = space;
        _index = point.Index;
        _view = point.View;
        _at = at;
        _request = request;
        _reply = reply;
        if (_statesOfThread is null || _statesOfThread.Capacity > StatesKeptMax)
            _statesOfThread = [];
        _states = _statesOfThread;
        _states.Clear();
    }

    /// <summary>Reads a single key. It takes the index lock only once, so it needs no <see cref="ReadPoint"/>.
    /// </summary>
    public static void ReadOne(KeySpace space, in RangeRequestView request, RangeReply reply)
    {
        bool isThere;
        KeyState state;
        StoreView view;
        lock (space.IndexLock)
        {
            reply.Revision = space.Current;
            long at = request.Revision > 0 ? request.Revision : reply.Revision;
            reply.Error = space.CheckReadable(at);
            if (reply.Error != KvError.None)
                return;
            isThere = space.Index.TryGet(request.Key, at, out state);
            view = space.Backend.Hold();
        }

        reply.Own(view);
        reply.Count = isThere ? 1 : 0;
        if (isThere && !request.CountOnly && Passes(request, state))
            reply.Slices.Add(Fetch(view, state, request, reply));
    }

    /// <summary>Reads at a revision that the caller has checked; the reply holds the view.</summary>
    /// <param name="heldBytes">What the response of a transaction holds so far.</param>
    public static void Read(
        KeySpace space, in ReadPoint point, long at, in RangeRequestView request, RangeReply reply, long heldBytes = 0)
    {
        var reader = new RangeReader(space, point, at, request, reply, heldBytes);
        if (request.Range.IsSingle)
            reader.ReadSingle();
        else if (request.CountOnly)
            reply.Count = reader.CountAll();
        else if (reader.IsSortedOrFiltered)
            reader.ReadChosen();
        else
            reader.ReadInOrder(counts: true);
    }

    /// <summary>Reads keys in order up to the limit, without counting the rest of the range.</summary>
    public static void ReadSome(
        KeySpace space, in ReadPoint point, long at, in RangeRequestView request, RangeReply reply)
    {
        var reader = new RangeReader(space, point, at, request, reply);
        if (request.Range.IsSingle)
            reader.ReadSingle();
        else
            reader.ReadInOrder(counts: false);
    }

    /// <summary>The keys of a sorted range in their order. They refer to no pages, so they may outlive the
    /// read.</summary>
    public static KeyState[] ReadOrder(KeySpace space, in ReadPoint point, long at, in RangeRequestView request)
    {
        using var counted = RangeReply.Rent();
        var reader = new RangeReader(space, point, at, request, counted);
        reader.Collect();
        List<KeyState> states = reader._states;
        return Array.ConvertAll(
            RangeOrder.Of(CollectionsMarshal.AsSpan(states), request, point.View), place => states[place]);
    }

    /// <summary>Reads keys that <see cref="ReadOrder"/> returned. Their revision must still be readable.</summary>
    public static void ReadKeys(
        in ReadPoint point, ReadOnlySpan<KeyState> keys, in RangeRequestView request, RangeReply reply)
    {
        foreach (ref readonly KeyState key in keys)
            reply.Slices.Add(Fetch(point.View, key, request, reply));
    }

    // Ascending key order is the index's own order, so it does not count as sorting.
    private readonly bool IsSortedOrFiltered => _request.IsSorted || _request.HasFilter;

    // As in etcd, if a request has a sort target but no sort order, only the first limit + 1 keys are sorted.
    private readonly long CollectMax =>
        _request.Limit > 0 && _request.Order == SortOrder.None && !_request.HasFilter
            ? Math.Min(_request.Limit, int.MaxValue) + 1
            : int.MaxValue;

    private static bool Passes(in RangeRequestView request, in KeyState state)
    {
        long modified = state.Modified.Main;
        return (request.MaxModRevision == 0 || modified <= request.MaxModRevision) &&
            (request.MinModRevision == 0 || modified >= request.MinModRevision) &&
            (request.MaxCreateRevision == 0 || state.Created <= request.MaxCreateRevision) &&
            (request.MinCreateRevision == 0 || state.Created >= request.MinCreateRevision);
    }

    private static ValueSlice Fetch(StoreView view, in KeyState state, in RangeRequestView request, RangeReply reply)
    {
        reply.OmitsValues = request.KeysOnly;
        return view.Find(state.Row);
    }

    private static ValueSlice Make(RangeReply reply, ReadOnlySpan<byte> key, in KeyState state, long lease)
    {
        int length = KeyValueCodec.SizeOf(key.Length, state, valueLength: 0, lease);
        Span<byte> made = reply.OwnArena.Take(length, out PendingBytes place);
        KeyValueCodec.Write(made, key, state, [], lease);
        return new ValueSlice(ValueSlice.OwnBatch, place);
    }

    private readonly void ReadSingle()
    {
        KeyState state;
        bool isThere;
        lock (_space.IndexLock)
            isThere = _index.TryGet(_request.Key, _at, out state);
        _reply.Count = isThere ? 1 : 0;
        if (isThere && !_request.CountOnly && Passes(_request, state))
            _reply.Slices.Add(Fetch(_view, state, _request, _reply));
    }

    private readonly long CountAll()
    {
        var scan = new IndexScan(_request.Range);
        long counted = Count(ref scan);
        scan.Dispose();
        return counted;
    }

    private readonly long Count(ref IndexScan scan)
    {
        long counted = 0;
        while (!scan.IsDone)
        {
            int budget = StepSlots;
            lock (_space.IndexLock)
                counted += _index.Count(ref scan, _at, ref budget);
        }

        return counted;
    }

    private readonly void ReadInOrder(bool counts)
    {
        long limit = _request.Limit > 0 ? _request.Limit : long.MaxValue;
        var scan = new IndexScan(_request.Range);
        var hint = default(BucketSeekHint);
        while (!scan.IsDone && _reply.Slices.Count < limit)
        {
            _states.Clear();
            int first = _reply.Slices.Count;
            lock (_space.IndexLock)
                Step(ref scan, limit - first);
            if (_request.KeysOnly)
                FillGaps(first, ref hint);
            else
                AddRows(first, ref hint);
        }

        if (counts)
            _reply.Count += Count(ref scan);
        _reply.More = _reply.Count > _reply.Slices.Count;
        scan.Dispose();
    }

    // A row is verified a few lookups after it was found. It arrives from memory meanwhile, and the processor computes
    // checksums while the next lookups wait for their pages.
    private readonly void AddRows(int first, ref BucketSeekHint hint)
    {
        const int RowsAhead = 3;
        ReadOnlySpan<KeyState> states = CollectionsMarshal.AsSpan(_states);
        SliceList slices = _reply.Slices;
        for (int index = -RowsAhead; index < states.Length; index++)
        {
            if (index + RowsAhead < states.Length)
            {
                ValueSlice ahead = _view.FindUnverified(states[index + RowsAhead].Modified, ref hint);
                slices.Add(ahead);
                if (ahead.IsInPages)
                    CpuCache.Prefetch(ahead.Mapped);
            }

            if (index >= 0)
                _view.Verify(states[index].Row, slices[first + index]);
        }
    }

    // Puts rows in the places that a keys-only step has left empty.
    private readonly void FillGaps(int place, ref BucketSeekHint hint)
    {
        foreach (KeyState state in _states)
        {
            while (_reply.Slices[place].Length > 0)
                place++;
            _reply.Slices[place] = _view.FindUnverified(state.Modified, ref hint);
            _view.Verify(state.Row, _reply.Slices[place++]);
            _reply.OmitsValues = true;
        }
    }

    // Counts every key that it visits and collects up to `wanted` of them. Keys-only results may be encoded at once.
    private readonly void Step(ref IndexScan scan, long requested)
    {
        int budget = StepSlots;
        while (budget > 0 && requested > 0 &&
            _index.MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to))
        {
            budget -= to - from + 1;
            Span<KeySlot> slots = leaf.Slots;
            for (int position = from; position < to; position++)
            {
                if (!_index.IsVisible(slots[position], _at, out KeyState state))
                    continue;

                _reply.Count++;
                if (requested-- <= 0)
                    continue;
                bool isBuilt = _request.KeysOnly && CanBuild(slots[position]);
                if (_request.KeysOnly)
                    _reply.Slices.Add(isBuilt ? MakeFrom(leaf, position, state) : default);
                if (!isBuilt)
                    _states.Add(state);
            }
        }
    }

    // The index has the lease only for a key's latest revision.
    private readonly bool CanBuild(in KeySlot slot) => slot.Main <= _at && _reply.OwnArena.Bytes < _builtBytesMax;

    private readonly ValueSlice MakeFrom(IndexLeaf leaf, int position, in KeyState state)
    {
        int keyLength = leaf.Keys.LengthOf(position);
        byte[]? rented = null;
        Span<byte> key = keyLength <= 256
            ? stackalloc byte[256]
            : rented = System.Buffers.ArrayPool<byte>.Shared.Rent(keyLength);
        leaf.Keys.CopyTo(position, key);
        ValueSlice slice = Make(_reply, key[..keyLength], state, leaf.Slots[position].Lease);
        if (rented is not null)
            System.Buffers.ArrayPool<byte>.Shared.Return(rented);
        return slice;
    }

    private readonly void ReadChosen()
    {
        long limit = _request.Limit > 0 ? Math.Min(_request.Limit, int.MaxValue) : int.MaxValue;
        List<ValueSlice>? built = _request.KeysOnly ? [] : null;
        Collect(built, builtMax: limit * BuiltPerReturned);
        int[] order = RangeOrder.Of(CollectionsMarshal.AsSpan(_states), _request, _view);
        _reply.More = order.Length > limit;
        foreach (int place in order.AsSpan(0, (int)Math.Min(order.Length, limit)))
        {
            bool isBuilt = place < built?.Count && built[place].Length > 0;
            _reply.Slices.Add(isBuilt ? built![place] : Fetch(_view, _states[place], _request, _reply));
        }
    }

    /// <param name="built">Receives the keys-only results of the first keys, or an empty slice where the index cannot
    /// give one.</param>
    private readonly void Collect(List<ValueSlice>? built = null, long builtMax = 0)
    {
        long collectMax = CollectMax;
        var scan = new IndexScan(_request.Range);
        while (!scan.IsDone && _states.Count < collectMax)
        {
            int budget = StepSlots;
            lock (_space.IndexLock)
            {
                while (budget > 0 && _index.MoveNext(ref scan, out IndexLeaf leaf, out int from, out int to))
                {
                    budget -= to - from + 1;
                    Span<KeySlot> slots = leaf.Slots;
                    for (int position = from; position < to; position++)
                    {
                        if (TryCollect(slots[position], collectMax) && built?.Count < builtMax)
                            built.Add(CanBuild(slots[position]) ? MakeFrom(leaf, position, _states[^1]) : default);
                    }
                }
            }
        }

        _reply.Count += Count(ref scan);
        scan.Dispose();
    }

    private readonly bool TryCollect(in KeySlot slot, long collectMax)
    {
        if (!_index.IsVisible(slot, _at, out KeyState state))
            return false;
        _reply.Count++;
        if (_states.Count >= collectMax || !Passes(_request, state))
            return false;
        _states.Add(state);
        return true;
    }
}
