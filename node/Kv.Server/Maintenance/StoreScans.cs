namespace Kv.Server.Maintenance;

/// <summary>Runs a member's reads of the whole store, such as hashes, one at a time on a thread of their own. Members
/// that started together ask each other for hashes at the same moment, which would fill the thread pool for seconds.
/// </summary>
internal sealed class StoreScans
{
    private readonly OneAtATime _turns = new();

    /// <param name="cancellationToken">Ends only the wait for a turn.</param>
    public async Task<T> RunAsync<T>(Func<T> scan, CancellationToken cancellationToken)
    {
        using OneAtATime.Exit exit = await _turns.EnterAsync(cancellationToken);
        return await Task.Factory.StartNew(
            scan, cancellationToken,
            TaskCreationOptions.LongRunning | TaskCreationOptions.RunContinuationsAsynchronously,
            TaskScheduler.Default);
    }
}
