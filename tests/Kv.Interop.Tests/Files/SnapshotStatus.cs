namespace Kv.Interop.Tests.Files;

/// <summary>The output of <c>snapshot status</c>. etcd 3.6 and later count total keys differently.</summary>
public sealed record SnapshotStatus(uint Hash, long Revision, long TotalKey, long TotalSize);
