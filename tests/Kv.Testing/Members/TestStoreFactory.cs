using Kv.Files;
using Kv.Store;
using Kv.Store.Leases;

namespace Kv.Testing.Members;

/// <summary>Builds all parts of a store over a page file, as a node does.</summary>
public static class TestStoreFactory
{
    /// <param name="ttlMin">The minimum lease TTL, in seconds.</param>
    public static StoreParts Open(Backend backend, ILane compaction, ITokens tokens, long ttlMin)
    {
        var leases = new LeaseStore(backend, ttlMin);
        return new StoreParts(
            backend,
            MvccStore.Open(backend, leases, compaction),
            leases,
            new AlarmStore(backend),
            new MembershipStore(backend),
            new AuthStore(backend),
            tokens);
    }
}
