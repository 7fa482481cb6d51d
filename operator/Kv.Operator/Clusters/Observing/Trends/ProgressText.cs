using System.Numerics;

namespace Kv.Operator.Clusters.Observing.Trends;

/// <summary>Describes a member's progress for the status. The amounts are rounded coarsely, because each change of the
/// text causes a write of the status.</summary>
internal static class ProgressText
{
    /// <summary>Describes what a starting member is doing; null if the member has finished starting.</summary>
    public static string? OfStart(StartStatus start) => start.Phase switch
    {
        StartPhase.Opening => $"it is opening its database{SuffixOf(start.Bytes)}",
        StartPhase.Verifying => $"it is verifying its database{SuffixOf(start.Bytes)}",
        StartPhase.Fetching => $"it is fetching a peer's database to repair its own{SuffixOf(start.Bytes)}",
        StartPhase.Waiting => "its files are damaged, and its repair waits for peers or for its disk",
        _ => null,
    };

    public static string OfSnapshot(long bytes) => $"it is receiving or loading a snapshot{SuffixOf(bytes)}";

    public static string OfLag(long entries) =>
        $"it is up to {BitOperations.RoundUpToPowerOf2((ulong)entries)} entries behind";

    /// <summary>Returns the end of a sentence that says how many bytes a member has processed, rounded down coarsely so
    /// that the status rarely changes. The result is empty for a small amount.</summary>
    private static string SuffixOf(long bytes) => (bytes >> 20) switch
    {
        < 256 => "",
        < 1024 and var mebibytes => $", and has processed {mebibytes / 256 * 256} MiB",
        var mebibytes => $", and has processed {mebibytes / 1024} GiB",
    };
}
