namespace Kv.Peers.Wire;

/// <summary>Limits on data received from peers. Memory is allocated only for bytes that have arrived, never for a
/// declared length.</summary>
internal static class WireLimits
{
    /// <summary>The maximum size of a message or frame. etcd has this limit on its message stream, and none on its
    /// msgapp stream or pipeline.</summary>
    public const int FrameBytesMax = 512 * 1024 * 1024;

    /// <summary>The maximum number of entries in one message. It bounds memory, because a decoded entry can be many
    /// times larger than its encoding. Real senders stay below it: they send at most 1 MiB of entries, each at least
    /// six bytes long.</summary>
    public const int EntriesMax = 1024 * 1024;
}
