namespace Kv.Benchmarks.Kubernetes;

/// <summary>The settings of a <see cref="Trial"/>.</summary>
/// <param name="Quiet">The length of the quiet phase.</param>
/// <param name="TriesStream">Whether lists use RangeStream where the server has it.</param>
/// <param name="Processes">The members' process IDs, if they run on this machine.</param>
/// <param name="DiskDirectory">A directory on the members' disk, if they run on this machine.</param>
/// <param name="DeviceFile">The file with the counters of that disk.</param>
public sealed record TrialOptions(
    TimeSpan Quiet, bool TriesStream, IReadOnlyList<int> Processes, string? DiskDirectory, string? DeviceFile = null);
