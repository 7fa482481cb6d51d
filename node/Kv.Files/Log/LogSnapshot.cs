namespace Kv.Files.Log;

/// <summary>Records that the store contains all entries up to <paramref name="Index"/>, so replay may start there
/// (walpb.Snapshot). <paramref name="ConfState"/> is missing in records from etcd 3.4, and in the record at index 0
/// that starts every WAL.</summary>
public readonly record struct LogSnapshot(ulong Index, ulong Term, LogConfState? ConfState);
