namespace Kv.Store;

/// <summary>Receives changes read from the store's history.</summary>
public interface IHistorySink
{
    /// <summary>Whether the sink wants changes to this key. Unwanted changes are skipped without being copied.
    /// </summary>
    bool Wants(ReadOnlySpan<byte> key);

    void Add(in Change change);
}
