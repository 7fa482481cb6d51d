namespace Kv.Files;

/// <summary>A serial work queue, such as the apply thread or the commit thread. It runs one item at a time, in order,
/// so state that only this work touches needs no lock. Posting is thread-safe and never blocks. Production uses a
/// dedicated thread; tests run the work inline or on demand.</summary>
public interface ILane
{
    void Post(Action work);
}
