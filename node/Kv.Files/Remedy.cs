namespace Kv.Files;

/// <summary>The recovery advice that error messages give for corrupt files.</summary>
public static class Remedy
{
    public const string ReplaceMember =
        "remove this member from the cluster and add it again with an empty data directory; if it is the only member, "
        + "restore it from the archive (kv-node archive restore) or from a snapshot (kv-node snapshot restore)";
}
