using Kv.Files.Log;
using Kv.Raft;
using Kv.Store;

namespace Kv.Replication;

/// <summary>A WAL that is open for appending, and the state from which Raft starts.</summary>
/// <param name="V2Keys">The keys that clients stored through etcd's v2 API. They are not served.</param>
/// <param name="Repairs">Descriptions of the corrections made to the membership in the database file.</param>
public sealed record OpenedLog(
    LogWriter Writer, LogContents Contents, RestoredState State, V2Keys V2Keys, IReadOnlyList<string> Repairs);
