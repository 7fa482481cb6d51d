using System.Runtime.InteropServices;

namespace Kv.Store;

/// <summary>Takes rows in any order, and returns them in revision order. It packs them into sorted runs, so that
/// millions of rows need little memory, and no call of <see cref="Add"/> takes long.</summary>
internal sealed class RowSorter
{
    // Keeps the unsorted rows out of the large object heap.
    private const int RunRows = 2048;

    private readonly List<RowSummary> _unsorted = [];
    private readonly List<RowBlock> _runs = [];

    public void Add(RowSummary row)
    {
        _unsorted.Add(row);
        if (_unsorted.Count == RunRows)
            EndRun();
    }

    public IEnumerable<RowSummary> Sorted()
    {
        if (_unsorted.Count > 0)
            EndRun();
        var waiting = new PriorityQueue<IEnumerator<RowSummary>, Revision>(_runs.Count);
        foreach (RowBlock block in _runs)
        {
            IEnumerator<RowSummary> rows = block.Read().GetEnumerator();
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
        _runs.Add(new RowBlock(CollectionsMarshal.AsSpan(_unsorted)));
        _unsorted.Clear();
    }
}
