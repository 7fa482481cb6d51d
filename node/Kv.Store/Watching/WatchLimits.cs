using Kv.Memory;

namespace Kv.Store.Watching;

/// <summary>Memory and batch limits for watches. An event counts as its encoded size plus
/// <see cref="EventOverheadBytes"/> for the references to it.</summary>
public sealed record WatchLimits
{
    public const int EventOverheadBytes = 32;

    public static WatchLimits Default { get; } = new();

    /// <summary>Limits the events that all streams buffer together.</summary>
    public MemoryBudget Memory { get; init; } = new();

    /// <summary>The maximum size of the events buffered for one stream. Beyond it, or without room in the budget, the
    /// stream's watchers fall behind. They catch up from history when there is room.</summary>
    public long StreamPendingBytesMax { get; init; } = 1024 * 1024;

    /// <summary>The maximum number of revisions in one response. ResponseBytesMax keeps responses under the 4 MiB
    /// default of many gRPC clients, but a single revision is never split.</summary>
    public int ResponseRevisionsMax { get; init; } = 1000;

    public int ResponseBytesMax { get; init; } = 3584 * 1024;

    /// <summary>The size at which a response is split for a watcher that requested fragments: the request size limit
    /// plus 512 KiB.</summary>
    public int FragmentBytes { get; init; } = 1_572_864 + 524_288;

    /// <summary>The maximum number of revisions read in one catch-up step. Live events wait during a step.</summary>
    public int CatchUpRevisionsMax { get; init; } = 1000;

    public int CatchUpBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>The maximum number of changes queued for the hub's thread. Further changes are skipped, and watchers
    /// read them from history.</summary>
    public int PublishedChangesMax { get; init; } = 65_536;

    public long PublishedBytesMax { get; set; } = 64 * 1024 * 1024;

    /// <summary>If one revision has more events than this for a watcher, or more bytes than
    /// <see cref="RevisionBytesMax"/>, they are not buffered. See <see cref="StreamedRevision"/>.</summary>
    public int RevisionEventsMax { get; init; } = 8192;

    public long RevisionBytesMax { get; init; } = 4 * 1024 * 1024;

    /// <summary>The size of the events that the hub encodes in one step. Beyond it, only very small revisions are
    /// buffered.</summary>
    public long StagedBytesMax { get; set; } = 32 * 1024 * 1024;

    /// <summary>The limit on watchers. A watcher counts once more for each KiB of its key and range end.</summary>
    public long WatchersMax { get; set; } = long.MaxValue;

    /// <summary>The limit on a stream's unanswered requests plus unread answers. At this limit, the gRPC service should
    /// stop reading from the client.</summary>
    public int RequestsMax { get; init; } = 1024;

    /// <summary>The interval of progress notifications for idle watchers. Up to 10% jitter is added, so that streams
    /// opened together are not notified together.</summary>
    public TimeSpan ProgressInterval { get; init; } = TimeSpan.FromMinutes(10);
}
