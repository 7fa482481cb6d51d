using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.WellBehaved;

/// <summary>Keeps a short lease alive, and reports the revision of each response.</summary>
public sealed class LeaseRenewer(SingleConnection connection, Action<long> onRevision)
    : WellBehavedClient(connection, TimeSpan.FromMilliseconds(500))
{
    public const long LeaseId = 1000;
    public const long Ttl = 10;

    /// <summary>The key on the lease.</summary>
    public static readonly ByteString Key = ByteString.CopyFromUtf8("kept");

    protected override async Task<bool> RoundAsync()
    {
        LeaseKeepAliveResponse kept =
            await CallAsync<LeaseKeepAliveResponse>("Lease/LeaseKeepAlive", new LeaseKeepAliveRequest { ID = LeaseId });
        Assert.True(kept.TTL == Ttl, "The lease expired.");
        onRevision(kept.Header.Revision);
        return true;
    }
}
