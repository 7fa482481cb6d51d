using Kv.Store;

namespace Kv.Server.Maintenance;

/// <summary>Gives each read of the whole store, such as a hash, a thread of its own. Members that started together ask
/// each other for hashes at the same moment, which would fill the thread pool for seconds. Scans do not take turns,
/// because a peer's time limit allows for only one.</summary>
internal static class StoreScans
{
    /// <summary>More than the peers, archivers and clients of a member ask for at once.</summary>
    public const int ThreadsMax = 32;

    private static readonly SemaphoreSlim Free = new(ThreadsMax);

    public static Task<(KvError Error, KeyValueHash Hash)> HashAsync(
        MvccStore store, long revision, HashSource source, CancellationToken cancellation) =>
        RunAsync(() => (store.HashKv(revision, source, out KeyValueHash hash, cancellation), hash), cancellation);

    /// <param name="cancellationToken">Once the scan has begun, it must observe this itself.</param>
    public static async Task<T> RunAsync<T>(Func<T> scan, CancellationToken cancellationToken)
    {
        await Free.WaitAsync(cancellationToken);
        try
        {
            return await Task.Factory.StartNew(
                scan, cancellationToken,
                TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
                TaskScheduler.Default);
        }
        finally
        {
            Free.Release();
        }
    }
}
