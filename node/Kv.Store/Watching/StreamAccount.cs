namespace Kv.Store.Watching;

/// <summary>Charges a client for the memory of one watch stream. Thread-safe.</summary>
/// <param name="charge">Adds bytes, or releases them if negative. Returns false if the client is being cut off.</param>
internal sealed class StreamAccount(Func<long, bool> charge)
{
    // Small changes are not reported, so that a small event costs only a comparison.
    private const long GrainBytes = 16 * 1024;

    private long _charged;
    private volatile bool _isClosed;

    /// <summary>Returns false if the stream must stop taking memory.</summary>
    public bool Set(long bytes)
    {
        bytes -= bytes % GrainBytes;
        if (bytes == Volatile.Read(ref _charged))
            return true;
        bool mayContinue = charge(bytes - Interlocked.Exchange(ref _charged, bytes));
        if (_isClosed)
            Close();
        return mayContinue;
    }

    public void Close()
    {
        _isClosed = true;
        charge(-Interlocked.Exchange(ref _charged, 0));
    }
}
