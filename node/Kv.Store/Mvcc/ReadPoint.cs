namespace Kv.Store;

/// <summary>A consistent state of the store for a read that takes several steps. It keeps its own reference to the
/// index, because a snapshot may replace the store's index.</summary>
internal readonly record struct ReadPoint(
    StoreView View, KeyIndex Index, long Current, long Compacted, ReadEpochs Epochs, int Epoch)
{
    /// <summary>Signals that the read no longer needs the index, so that compaction can proceed.</summary>
    public void LeaveIndex() => Epochs.Leave(Epoch);

    /// <summary>Returns an error if the revision is compacted or in the future.</summary>
    public KvError CheckReadable(long revision)
    {
        if (revision > Current)
            return KvError.FutureRevision;
        return revision < Compacted ? KvError.Compacted : KvError.None;
    }
}
