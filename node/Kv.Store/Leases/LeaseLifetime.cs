namespace Kv.Store.Leases;

/// <summary>A lease's remaining and granted TTL, in whole seconds.</summary>
public readonly record struct LeaseLifetime(long RemainingTtl, long GrantedTtl);
