namespace Kv.Store;

/// <summary>The lease operations that the MVCC store needs. Called on the apply thread and while the store opens. A key
/// is attached to at most one lease, and the implementation tracks which.</summary>
public interface ILeaseAttachments
{
    bool Exists(long lease);

    /// <summary>Attaches the key to a lease, detaching it from any previous one.</summary>
    void Attach(long lease, ReadOnlySpan<byte> key);

    /// <summary>Called when a key is deleted or is put without a lease. Most such keys have no lease to detach from.
    /// </summary>
    void Detach(ReadOnlySpan<byte> key);
}
