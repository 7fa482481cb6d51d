namespace Kv.Store.Watching;

/// <summary>The watch hub's access to past revisions. It is called on the hub's thread and by the streams'
/// consumers, possibly concurrently with writes.</summary>
public interface IHistory
{
    long CurrentRevision { get; }

    /// <summary>The oldest readable revision; -1 before the first compaction.</summary>
    long CompactRevision { get; }

    /// <summary>Passes changes to <paramref name="sink"/> in order, starting at <paramref name="fromRevision"/>, and
    /// returns the next revision to read. It reads whole revisions, at least one, until it reaches
    /// <paramref name="revisionsMax"/> or <paramref name="bytesMax"/>.</summary>
    long ReadChanges(long fromRevision, int revisionsMax, int bytesMax, IHistorySink sink);

    /// <summary>Passes the changes of one revision to <paramref name="sink"/>, starting at a sub revision. Compacted
    /// changes may be missing. Any thread may call this.</summary>
    void ReadRevision(Revision from, IRevisionSink sink);

    /// <summary>Gets a key's encoded KeyValue at a revision. Returns false if the key did not exist or the revision is
    /// compacted.</summary>
    bool TryGetAt(ReadOnlySpan<byte> key, long revision, out ReadOnlyMemory<byte> keyValue);
}
