using System.Text;
using Kv.Store;

namespace Kv.Server.Usage;

/// <summary>The quota of one prefix. Once its size or its history reaches the limit, new keys are refused. Small
/// updates remain possible, because Kubernetes writes to objects in order to delete them, and its controllers must
/// renew their leases meanwhile.</summary>
internal sealed record PrefixQuota(string Prefix, long Bytes, long HistoryBytes, bool OnlyWarns)
{
    // How much an update may grow a value: enough for Kubernetes to add a deletionTimestamp and conditions.
    private const int GrowthMax = 4096;

    // A key whose history exceeds both this size and this multiple of its own size is probably rewritten in a loop. Its
    // updates are refused, which leaves the remaining room to the other keys.
    private const int KeyHistoryBytesMax = 256 * 1024;
    private const int KeyHistoryFactor = 8;

    public byte[] Start { get; } = Encoding.UTF8.GetBytes(Prefix);

    public byte[] End { get; } = PrefixRule.EndOf(Encoding.UTF8.GetBytes(Prefix));

    public bool IsExceededBy(in KeyUsage usage) => usage.Bytes >= Bytes || usage.HistoryBytes >= HistoryBytes;

    /// <summary>Whether a put is allowed although its prefix is above the quota.</summary>
    /// <param name="key">The usage of the key now.</param>
    /// <param name="bytes">The size of the key and its new value.</param>
    public bool StillAllows(in KeyUsage usage, in KeyUsage key, long bytes) =>
        key.Keys > 0
        && bytes <= key.Bytes + GrowthMax
        && key.HistoryBytes < Math.Max(KeyHistoryBytesMax, KeyHistoryFactor * key.Bytes)
        && usage.StoredBytes < 2 * (Bytes + HistoryBytes);
}
