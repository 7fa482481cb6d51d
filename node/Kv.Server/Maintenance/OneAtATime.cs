using System.Diagnostics.CodeAnalysis;

namespace Kv.Server.Maintenance;

/// <summary>Lets calls that work on the whole store take turns. Thousands at once would starve everything else, and
/// most of them would work for a client that has left.</summary>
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
