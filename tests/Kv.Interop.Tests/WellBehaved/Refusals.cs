using Kv.Interop.Tests.Load;
using Kv.Interop.Tests.Processes;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>The errors that a busy member may return for a request of a well-behaved client.</summary>
public static class Refusals
{
    private const int Unavailable = 14;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Whether the member rejected the request before the log, so that it had no effect.</summary>
    public static bool IsBeforeLog(ApiException error) =>
        error.Detail is "etcdserver: too many requests" or "etcdserver: too many watchers";

    /// <summary>Also covers elections and timeouts, after which a write may still be applied.</summary>
    public static bool IsAllowed(NodeProgram program, ApiException error) =>
        IsBeforeLog(error)
        || AllowedErrors.Cover(program, error, isLeaving: false)
        || (error.Code == Unavailable
            && error.Detail.StartsWith("etcdserver: request timed out", StringComparison.Ordinal));

    /// <summary>Repeats a call for as long as it fails with an error that <paramref name="mayRetry"/> accepts.
    /// </summary>
    public static async Task<T> RetryAsync<T>(
        Func<Task<T>> call, Predicate<ApiException> mayRetry, CancellationToken cancellationToken)
    {
        while (true)
        {
            try
            {
                return await call();
            }
            catch (ApiException error) when (mayRetry(error))
            {
                using var pause = new PeriodicTimer(RetryInterval);
                await pause.WaitForNextTickAsync(cancellationToken);
            }
        }
    }
}
