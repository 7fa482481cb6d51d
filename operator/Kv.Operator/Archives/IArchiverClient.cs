using Kv.Operator.Api;

namespace Kv.Operator.Archives;

/// <summary>Asks an archiver how far it is.</summary>
public interface IArchiverClient
{
    /// <returns>Null if it does not answer.</returns>
    Task<ArchiverReport?> AskAsync(string address, CancellationToken cancellationToken);
}

/// <summary>The answer of <c>kv-node archive run</c> at /status. Until it has read the archive, only the problems are
/// set.</summary>
public sealed record ArchiverReport
{
    public int? Timeline { get; init; }

    public string? ClusterId { get; init; }

    public DateTime? From { get; init; }

    public long? FromRevision { get; init; }

    public DateTime? Until { get; init; }

    public long? UntilRevision { get; init; }

    /// <summary>All timelines that can be restored; null if the image does not report them.</summary>
    public IReadOnlyList<KvTimelineStatus>? Timelines { get; init; }

    public DateTime? GapEnded { get; init; }

    public string? Problem { get; init; }

    public string? UpkeepProblem { get; init; }

    public string? ClockProblem { get; init; }
}
