using System.Buffers.Binary;

namespace Kv.Store;

/// <summary>Sorts the keys of a range. The sort is stable, so that all members return the same order.</summary>
internal static class RangeOrder
{
    /// <param name="states">The keys in ascending order.</param>
    /// <returns>Their places in that order, sorted as the request asks.</returns>
    public static int[] Of(ReadOnlySpan<KeyState> states, in RangeRequestView request, StoreView view)
    {
        bool descends = request.Order == SortOrder.Descend;
        int[] places = [.. Enumerable.Range(0, states.Length)];
        if (request.Target == SortTarget.Key)
        {
            if (descends)
                Array.Reverse(places);
            return places;
        }

        ValueSlice[]? rows = request.Target == SortTarget.Value ? new ValueSlice[states.Length] : null;
        var ranks = new Rank[states.Length];
        for (int place = 0; place < states.Length; place++)
        {
            long number = request.Target switch
            {
                SortTarget.Version => states[place].Version,
                SortTarget.Create => states[place].Created,
                SortTarget.Mod => states[place].Modified.Main,
                _ => rows is null ? 0 : StartOf(ValueOf(view, rows[place] = view.Find(states[place].Row))),
            };
            ranks[place] = new Rank(descends ? ~number : number, place);
        }

        ranks.AsSpan().Sort();
        for (int index = 0; index < ranks.Length; index++)
            places[index] = ranks[index].Place;
        if (rows is not null)
            SortEqualStarts(places, ranks, new ValueOrder(view, rows, descends));
        return places;
    }

    private static void SortEqualStarts(Span<int> places, ReadOnlySpan<Rank> ranks, ValueOrder order)
    {
        for (int first = 0, end = 1; first < ranks.Length; first = end++)
        {
            while (end < ranks.Length && ranks[end].Number == ranks[first].Number)
                end++;
            if (end - first > 1)
                order.Sort(places[first..end]);
        }
    }

    /// <summary>Returns a number that is ordered like the first eight bytes of a value.</summary>
    private static long StartOf(ReadOnlySpan<byte> value)
    {
        Span<byte> start = stackalloc byte[sizeof(long)];
        start.Clear();
        value[..Math.Min(value.Length, start.Length)].CopyTo(start);
        return BinaryPrimitives.ReadInt64BigEndian(start) ^ long.MinValue;
    }

    private static ReadOnlySpan<byte> ValueOf(StoreView view, in ValueSlice row)
    {
        KeyValueView.TryRead(view.Read(row), out KeyValueView keyValue);
        return keyValue.Value;
    }

    private readonly record struct Rank(long Number, int Place) : IComparable<Rank>
    {
        public int CompareTo(Rank other) =>
            Number != other.Number ? Number.CompareTo(other.Number) : Place.CompareTo(other.Place);
    }

    /// <summary>Compares whole values. It decodes each row once, because many values can begin alike.</summary>
    private sealed class ValueOrder(StoreView view, ValueSlice[] rows, bool descends) : IComparer<int>
    {
        private readonly (int Start, int Length)[] _values = new (int, int)[rows.Length];

        public void Sort(Span<int> places)
        {
            foreach (int place in places)
            {
                ReadOnlySpan<byte> value = ValueOf(view, rows[place]);
                view.Read(rows[place]).Overlaps(value, out int start);
                _values[place] = (start, value.Length);
            }

            places.Sort(this);
        }

        public int Compare(int x, int y) =>
            ValueAt(descends ? y : x).SequenceCompareTo(ValueAt(descends ? x : y)) is not 0 and var order
                ? order
                : x.CompareTo(y);

        private ReadOnlySpan<byte> ValueAt(int place) =>
            view.Read(rows[place]).Slice(_values[place].Start, _values[place].Length);
    }
}
