using Etcdserverpb;
using Kv.Interop.Tests.Wire;

namespace Kv.Interop.Tests.Clusters;

/// <summary>Puts a key with a lease that soon expires. If the lease ends before the put arrives, as it can on a busy
/// machine, a longer one is tried.</summary>
internal static class ExpiringKey
{
    private const int SecondsMax = 32;

    public static Task PutAsync(TestCluster cluster, string member, PutRequest put) => PutAsync(
        grant => cluster.AskAsync<LeaseGrantResponse>(member, "Lease/LeaseGrant", grant),
        lease => cluster.AskAsync<PutResponse>(member, "KV/Put", new PutRequest(put) { Lease = lease }));

    public static async Task PutAsync(Func<LeaseGrantRequest, Task<LeaseGrantResponse>> grant, Func<long, Task> put)
    {
        for (int seconds = 2; ; seconds *= 2)
        {
            try
            {
                await put((await grant(new LeaseGrantRequest { TTL = seconds })).ID);
                return;
            }
            catch (ApiException refusal) when (
                seconds < SecondsMax && refusal.Message.Contains("lease not found", StringComparison.Ordinal))
            {
                // The next lease is longer.
            }
        }
    }
}
