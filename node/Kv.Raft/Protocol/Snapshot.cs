namespace Kv.Raft;

/// <summary>Describes a snapshot that replaces the log up to <paramref name="Id"/>, with the membership at that entry
/// (raftpb.Snapshot). The database file is sent separately.</summary>
/// <param name="Data">The payload that etcd puts into the message; opaque to Raft.</param>
public sealed record Snapshot(EntryId Id, ConfState Conf, ReadOnlyMemory<byte> Data = default);
