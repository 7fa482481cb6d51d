using Microsoft.Extensions.Logging;

namespace Kv.Kubernetes;

internal static partial class Log
{
    [LoggerMessage(LogLevel.Debug, "Informer {Informer} listed {Count} objects at {Version}.")]
    public static partial void Listed(ILogger logger, string informer, int count, string? version);

    [LoggerMessage(LogLevel.Information, "Informer {Informer} is relisting because its watch expired.")]
    public static partial void WatchExpired(ILogger logger, string informer);

    [LoggerMessage(LogLevel.Warning, "Informer {Informer} lost its connection; retrying in {Pause}: {Cause}")]
    public static partial void InformerFailed(ILogger logger, string informer, TimeSpan pause, string cause);

    [LoggerMessage(LogLevel.Warning, "Informer {Informer} skipped {Key}, which it cannot parse: {Cause}")]
    public static partial void Unreadable(ILogger logger, string informer, ObjectKey key, string cause);

    [LoggerMessage(LogLevel.Error, "A listener of informer {Informer} failed.")]
    public static partial void ListenerFailed(ILogger logger, Exception failure, string informer);

    [LoggerMessage(LogLevel.Debug, "Controller {Controller} reconciled {Key} in {Took}; next run in {RequeueAfter}.")]
    public static partial void Reconciled(
        ILogger logger, string controller, ObjectKey key, TimeSpan took, TimeSpan? requeueAfter);

    [LoggerMessage(LogLevel.Warning, "Controller {Controller} failed to reconcile {Key}; retrying in {Pause}: {Cause}")]
    public static partial void ReconcileFailed(
        ILogger logger, string controller, ObjectKey key, TimeSpan pause, string cause);

    [LoggerMessage(LogLevel.Error, "Controller {Controller} hit an unexpected error on {Key}; retrying in {Pause}.")]
    public static partial void ReconcileBroke(
        ILogger logger, Exception failure, string controller, ObjectKey key, TimeSpan pause);

    [LoggerMessage(LogLevel.Debug, "Controller {Controller} hit a conflict on {Key}; retrying in {Pause}: {Cause}")]
    public static partial void ReconcileConflicted(
        ILogger logger, string controller, ObjectKey key, TimeSpan pause, string cause);

    [LoggerMessage(LogLevel.Error, "Controller {Controller} will not retry {Key} until it changes: {Cause}")]
    public static partial void ReconcileEnded(ILogger logger, string controller, ObjectKey key, string cause);

    [LoggerMessage(LogLevel.Information, "Lease {Lease} was acquired by {Identity}.")]
    public static partial void LeaseTaken(ILogger logger, string lease, string identity);

    [LoggerMessage(LogLevel.Information, "Lease {Lease} is held by {Holder}.")]
    public static partial void LeaseHeldByAnother(ILogger logger, string lease, string? holder);

    [LoggerMessage(LogLevel.Warning, "Lease {Lease} could not be renewed: {Cause}")]
    public static partial void LeaseFailed(ILogger logger, string lease, string cause);

    [LoggerMessage(LogLevel.Error, "Lease {Lease} was lost.")]
    public static partial void LeaseLost(ILogger logger, string lease);

    [LoggerMessage(LogLevel.Warning, "Lease {Lease} could not be released: {Cause}")]
    public static partial void LeaseNotReleased(ILogger logger, string lease, string cause);

    [LoggerMessage(LogLevel.Warning, "The event {Reason} for {Regarding} was not recorded: {Cause}")]
    public static partial void EventLost(ILogger logger, string reason, string regarding, string cause);

    [LoggerMessage(LogLevel.Warning, "The workers of controller {Controller} did not stop within {Grace}.")]
    public static partial void WorkersLeftBehind(ILogger logger, string controller, TimeSpan grace);
}
