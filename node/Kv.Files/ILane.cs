namespace Kv.Files;

/// <summary>A serial work queue, such as the apply thread or the commit thread. It runs one item at a time, in order,
/// so state that only this work touches needs no lock. Posting is thread-safe and never blocks. Production uses a
/// dedicated thread; tests run the work inline or on demand.</summary>
public interface ILane
{
    /// <summary>Whether no posted work waits for its turn. It is only a hint for shortcuts, so false is always right.
    /// </summary>
    bool IsKeepingUp => false;

    void Post(Action work);
}
