using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>Takes rows in any order, and returns them in revision order. It packs them into sorted runs, so that
/// millions of rows need little memory, and no call of <see cref="Add"/> takes long.</summary>
internal sealed class RowSorter
{
    // Keeps the unsorted rows out of the large object heap.
    private const int RunRows = 2048;
    private const int BlockRows = 256;

    private readonly List<RowSummary> _unsorted = [];
    private readonly List<Queue<IPackedRows>> _runs = [];

    /// <summary>Set this to sort all rows of a store, for which a nearly full heap has no room. A compaction leaves it
    /// unset, because the revisions that it drops free more of the heap than their packed rows take.</summary>
    public bool IsOutsideHeap { get; init; }

    public void Add(RowSummary row)
    {
        _unsorted.Add(row);
        if (_unsorted.Count == RunRows)
            EndRun();
    }

    public IEnumerable<RowSummary> Sorted() => Merge(static run => run);

    /// <summary>Frees the rows as it returns them, so that a copy of them needs little more memory.</summary>
    public IEnumerable<RowSummary> TakeSorted() => Merge(Drain);

    private static IEnumerable<IPackedRows> Drain(Queue<IPackedRows> run)
    {
        while (run.TryDequeue(out IPackedRows? block))
        {
            yield return block;
            (block as RowBlock)?.Free();
        }
    }

    private IEnumerable<RowSummary> Merge(Func<Queue<IPackedRows>, IEnumerable<IPackedRows>> read)
    {
        if (_unsorted.Count > 0)
            EndRun();
        var waiting = new PriorityQueue<IEnumerator<RowSummary>, Revision>(_runs.Count);
        foreach (Queue<IPackedRows> blocks in _runs)
        {
            IEnumerator<RowSummary> rows = read(blocks).SelectMany(static block => block.Read()).GetEnumerator();
            if (rows.MoveNext())
                waiting.Enqueue(rows, rows.Current.Revision);
        }

        while (waiting.TryDequeue(out IEnumerator<RowSummary>? run, out _))
        {
            yield return run.Current;
            while (run.MoveNext())
            {
                run = waiting.EnqueueDequeue(run, run.Current.Revision);
                yield return run.Current;
            }
        }
    }

    private void EndRun()
    {
        _unsorted.Sort();
        ReadOnlySpan<RowSummary> rows = CollectionsMarshal.AsSpan(_unsorted);
        var run = new Queue<IPackedRows>(RunRows / BlockRows);
        for (int start = 0; start < rows.Length; start += BlockRows)
        {
            ReadOnlySpan<RowSummary> block = rows[start..Math.Min(rows.Length, start + BlockRows)];
            run.Enqueue(IsOutsideHeap ? new RowBlock(block) : new HeapRows(block));
        }

        _runs.Add(run);
        _unsorted.Clear();
    }
}
