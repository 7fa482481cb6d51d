using Kv.Plugin.Sites;

namespace Kv.Plugin.Commands;

/// <summary>How an <see cref="ArchiveJob"/> has ended.</summary>
/// <param name="Failure">Why the log lacks the result; null if it has the result.</param>
internal sealed record JobOutcome(string Log, JobError? Failure)
{
    /// <summary>The exit code of the Job's container. A command may print a partial result and then fail. The
    /// code is null if the pod has failed without one, as it can when its node shuts down.</summary>
    public long? ExitCode { get; init; }
}
