namespace Kv.Store.Leases;

/// <summary>A lease's remaining TTL in seconds, to be proposed as a checkpoint.</summary>
public readonly record struct LeaseCheckpoint(long Id, long RemainingTtl);
