namespace Kv.Storage;

/// <summary>What to do about files that cannot be trusted, in the words of every message that says so.</summary>
public static class Remedy
{
    public const string ReplaceMember =
        "remove this member from the cluster and add it again with an empty data directory; if it is the only member, "
        + "restore it from a snapshot (kv-node snapshot restore)";
}
