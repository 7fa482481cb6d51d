using System.Diagnostics.CodeAnalysis;

namespace Kv.Server.Maintenance;

/// <summary>An asynchronous mutex for calls that work on the whole store. Thousands of them at once would starve all
/// other work, and most of their clients would have disconnected before the result.</summary>
[SuppressMessage("Design", "CA1001:Types that own disposable fields should be disposable",
    Justification = "A semaphore holds nothing unless its wait handle is used.")]
internal sealed class OneAtATime
{
    private readonly SemaphoreSlim _free = new(1);

    /// <summary>Waits until no other caller is inside. Dispose the result to leave.</summary>
    public async Task<Exit> EnterAsync(CancellationToken cancellationToken)
    {
        await _free.WaitAsync(cancellationToken);
        return new Exit(_free);
    }

    internal readonly struct Exit(SemaphoreSlim free) : IDisposable
    {
        public void Dispose() => free.Release();
    }
}
