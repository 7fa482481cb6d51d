namespace Kv.Store;

/// <summary>Receives a part of one revision's changes from the store's history.</summary>
public interface IRevisionSink
{
    /// <summary>Unwanted changes are skipped without being copied.</summary>
    bool Wants(ReadOnlySpan<byte> key, bool isDelete);

    /// <summary>Returns false to end the read.</summary>
    bool TryAdd(in Change change);
}
