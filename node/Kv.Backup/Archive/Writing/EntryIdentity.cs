using Kv.Raft;
using Kv.Replication;
using Kv.Store;

namespace Kv.Backup;

/// <summary>Distinguishes log entries that have the same index and term.</summary>
internal static class EntryIdentity
{
    /// <summary>Returns the ID of the entry's request; 0 for the empty entry that begins a term, and for a membership
    /// change from --force-new-cluster.</summary>
    public static ulong RequestOf(in PackedEntries entry) => entry.Type switch
    {
        EntryType.Normal => LoggedRequest.TryParse(entry.Data, out LoggedRequest request) ? request.Id : 0,
        EntryType.ConfChange when ConfChangeCodec.TryDecode(entry.Data.ToArray(), out ConfChange? change) => change.Id,
        _ => 0,
    };

    /// <summary>Whether --force-new-cluster wrote the entry. The only other changes without a request are a cluster's
    /// first entries, and those precede every snapshot.</summary>
    public static bool IsForced(in PackedEntries entry) => entry.Type == EntryType.ConfChange && RequestOf(entry) == 0;
}
