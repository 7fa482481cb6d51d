using System.Text;
using Kv.Store;

namespace Kv.Server.Usage;

/// <summary>The quota of one prefix. Once its size or its history reaches the limit, new keys are refused. Small
/// updates remain possible, because Kubernetes writes to objects in order to delete them, and its controllers must
/// renew their leases meanwhile.</summary>
internal sealed record PrefixQuota(string Prefix, long Bytes, long HistoryBytes, bool OnlyWarns)
{
    // What the database needs for a revision besides its key and value: the row's own key, its entry in the page, the
    // revisions, version and lease, and its share of the page's unused end.
    private const int RevisionOverheadBytes = 100;

    // How much an update may grow a value: enough for Kubernetes to add a deletionTimestamp and conditions.
    private const int GrowthMax = 4096;

    // A key whose history exceeds both this size and this multiple of its own size is probably rewritten in a loop. Its
    // updates are refused, which leaves the remaining room to the other keys.
    private const int KeyHistoryBytesMax = 256 * 1024;
    private const int KeyHistoryFactor = 8;

    public byte[] Start { get; } = Encoding.UTF8.GetBytes(Prefix);

    public byte[] End { get; } = PrefixRule.EndOf(Encoding.UTF8.GetBytes(Prefix));

    /// <summary>Adds each revision's overhead to the sizes. Quotas are compared with this cost.</summary>
    public static KeyUsage CostOf(in KeyUsage usage) => usage with
    {
        Bytes = usage.Bytes + (usage.Keys * RevisionOverheadBytes),
        HistoryBytes = usage.HistoryBytes + (usage.OldRevisions * RevisionOverheadBytes),
    };

    public bool IsExceededBy(in KeyUsage usage) => usage.Bytes >= Bytes || usage.HistoryBytes >= HistoryBytes;

    /// <summary>Whether a put is allowed although its prefix is above the quota.</summary>
    /// <param name="key">The usage of the key now, without overhead.</param>
    /// <param name="bytes">The size of the key and its new value.</param>
    public bool StillAllows(in KeyUsage usage, in KeyUsage key, long bytes) =>
        key.Keys > 0
        && bytes <= key.Bytes + GrowthMax
        && CostOf(key).HistoryBytes < Math.Max(KeyHistoryBytesMax, KeyHistoryFactor * key.Bytes)
        && usage.StoredBytes < 2 * (Bytes + HistoryBytes);
}
