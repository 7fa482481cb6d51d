namespace Kv.Store.Watching;

/// <summary>An event encoded as a WatchResponse field, including tag and length. All watchers that receive it share the
/// bytes. An event without bytes stands for a <see cref="StreamedRevision"/>.</summary>
internal readonly record struct PendingEvent(byte[] Bytes, long Revision)
{
    public long Cost => Bytes.Length + WatchLimits.EventOverheadBytes;

    public bool IsStreamed => Bytes.Length == 0;
}
