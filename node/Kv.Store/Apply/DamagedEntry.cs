using Kv.Files;

namespace Kv.Store;

/// <summary>Creates the error for an invalid log entry. Its checksum matched, so it was already invalid when it was
/// written, and all members have the same entry.</summary>
internal static class DamagedEntry
{
    public static CorruptDataException Of(ulong index, string finding) => new(
        DamagedPart.Other,
        $"log, entry {index}",
        $"{finding}; restore a snapshot taken before this entry (kv-node snapshot restore)");
}
