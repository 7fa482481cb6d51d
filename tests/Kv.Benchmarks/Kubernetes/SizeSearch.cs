namespace Kv.Benchmarks.Kubernetes;

/// <summary>Finds the largest size that is carried. It grows in small steps, because objects are never removed.
/// </summary>
public static class SizeSearch
{
    private const double Growth = 1.5;
    private const double Precision = 1.12;
    private const int NodesMin = 100;

    /// <param name="isCarried">Runs a trial. A size counts as too large when it has failed twice.</param>
    /// <returns>Zero if no size is carried.</returns>
    public static async Task<int> RunAsync(int first, int most, Func<int, Task<bool>> isCarried)
    {
        (int carried, int failed) = (0, int.MaxValue);
        for (int nodes = first; ;)
        {
            if (await isCarried(nodes) || await isCarried(nodes))
                carried = nodes;
            else
                failed = nodes;
            if (carried >= most || failed <= NodesMin || failed <= carried * Precision)
                return carried;
            nodes = failed == int.MaxValue ? Math.Min(most, (int)Math.Ceiling(carried * Growth))
                : carried == 0 ? failed / 2
                : (int)Math.Sqrt((double)carried * failed);
            if (nodes == carried)
                return carried;
        }
    }
}
