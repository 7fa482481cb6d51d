namespace Kv.Store.Watching;

/// <summary>An event encoded as a WatchResponse field, including tag and length. All watchers that receive it share the
/// bytes.</summary>
internal readonly record struct PendingEvent(byte[] Bytes, long Revision)
{
    public long Cost => Bytes.Length + WatchLimits.EventOverheadBytes;
}
