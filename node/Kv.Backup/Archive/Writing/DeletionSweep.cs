namespace Kv.Backup;

/// <summary>Deletes numbered files from a bucket that may have locked some of them. Files that were written one after
/// another usually have the same lock. So when the bucket refuses a few deletions, the sweep assumes that their
/// neighbors are locked too, and skips them. The next sweep lists the skipped files again.</summary>
internal static class DeletionSweep
{
    /// <summary>Each range with a locked file costs at most two refused requests, one at each end.</summary>
    public const int LockedRangesMax = 8;

    /// <param name="tryDelete">Returns false if the file with that number stays.</param>
    public static async Task RunAsync(IEnumerable<NumberRange> ranges, Func<long, Task<bool>> tryDelete)
    {
        // The longest range comes first, so that a few single files with a hold cannot use up the attempts.
        var waiting = new PriorityQueue<NumberRange, long>();
        void Enqueue(NumberRange range)
        {
            if (range.Count > 0)
                waiting.Enqueue(range, -range.Count);
        }

        foreach (NumberRange range in ranges)
            Enqueue(range);
        int lockedRanges = 0;
        while (waiting.Count > 0 && lockedRanges < LockedRangesMax)
        {
            // A retention period ends first for the oldest files, so begin with those.
            (long first, long last) = waiting.Dequeue();
            while (first <= last && await tryDelete(first))
                first++;
            if (first > last)
                continue;
            lockedRanges++;

            // A hold can be on any file, so later files may be free. Try the other end, and then the middle.
            while (last > first && await tryDelete(last))
                last--;
            long middle = first + ((last - first) / 2);
            Enqueue(new NumberRange(first + 1, middle));
            Enqueue(new NumberRange(middle + 1, last - 1));
        }
    }
}
