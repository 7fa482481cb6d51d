using System.Text;
using Kv.Store;

namespace Kv.Server.Usage;

/// <summary>The limits of one prefix. Above either, it gets no new keys. Small updates remain possible, because
/// Kubernetes writes to objects in order to delete them, and its controllers must renew their leases meanwhile.
/// </summary>
internal sealed record PrefixQuota(string Prefix, long Bytes, long HistoryBytes, bool OnlyWarns)
{
    // Room for a deletion's time and conditions.
    private const int GrowthMax = 4096;

    // A key with more history than both is rewritten in a loop, and must leave the room to the others.
    private const int KeyHistoryBytesMax = 256 * 1024;
    private const int KeyHistoryFactor = 8;

    public byte[] Start { get; } = Encoding.UTF8.GetBytes(Prefix);

    public byte[] End { get; } = PrefixRule.EndOf(Encoding.UTF8.GetBytes(Prefix));

    public bool IsExceededBy(in KeyUsage usage) => usage.Bytes >= Bytes || usage.HistoryBytes >= HistoryBytes;

    /// <summary>Decides a put into a prefix that is above its quota.</summary>
    /// <param name="key">The usage of the key now.</param>
    /// <param name="bytes">The size of the key and its new value.</param>
    public bool StillAllows(in KeyUsage usage, in KeyUsage key, long bytes) =>
        key.Keys > 0
        && bytes <= key.Bytes + GrowthMax
        && key.HistoryBytes < Math.Max(KeyHistoryBytesMax, KeyHistoryFactor * key.Bytes)
        && usage.StoredBytes < 2 * (Bytes + HistoryBytes);
}
