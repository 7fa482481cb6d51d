namespace Kv.Store;

/// <summary>Receives each request's changes on the apply thread, after they have become readable.</summary>
public interface IChangeSink
{
    /// <summary>Called once per revision, in order and without gaps. The span <paramref name="changes"/> is valid only
    /// during the call, but its elements may be kept.</summary>
    void Publish(long revision, ReadOnlySpan<Change> changes);

    /// <summary>Called when a snapshot, or a request with very many changes, has moved the store to
    /// <paramref name="revision"/>. The skipped revisions are not published and must be read from history.</summary>
    void Restore(long revision);
}
