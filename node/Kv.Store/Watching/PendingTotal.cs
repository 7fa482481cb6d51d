using System.Runtime.InteropServices;

namespace Kv.Store.Watching;

/// <summary>The events buffered in all watch streams. It counts how many streams hold each large event, so that the
/// memory budget counts such an event once. Thread-safe.</summary>
internal sealed class PendingTotal
{
    private readonly Lock _lock = new();
    private readonly Dictionary<byte[], int> _holders = [with(ReferenceEqualityComparer.Instance)];
    private long _cost;
    private long _events;

    public long Cost => Interlocked.Read(ref _cost);

    public long Events => Interlocked.Read(ref _events);

    public void Add(long cost, int events)
    {
        Interlocked.Add(ref _cost, cost);
        Interlocked.Add(ref _events, events);
    }

    public bool IsHeld(byte[] encoded)
    {
        lock (_lock)
            return _holders.ContainsKey(encoded);
    }

    /// <summary>Returns true for the first holder of a large event.</summary>
    public bool Hold(byte[] encoded)
    {
        lock (_lock)
            return ++CollectionsMarshal.GetValueRefOrAddDefault(_holders, encoded, out _) == 1;
    }

    /// <summary>Returns true for its last holder.</summary>
    public bool Release(byte[] encoded)
    {
        lock (_lock)
            return --CollectionsMarshal.GetValueRefOrNullRef(_holders, encoded) == 0 && _holders.Remove(encoded);
    }
}
