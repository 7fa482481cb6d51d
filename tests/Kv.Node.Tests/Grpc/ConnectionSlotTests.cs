using Kv.Grpc;

namespace Kv.Node.Tests.Grpc;

public sealed class ConnectionSlotTests
{
    [Fact]
    public void Memory_that_is_kept_for_reuse_does_not_cost_a_connection_during_the_flood_of_another()
    {
        var quota = new ConnectionQuota(bytesMax: 4 << 20);
        ConnectionSlot healthy = quota.Admit(remote: null, abort: () => { });
        ConnectionSlot flood = quota.Admit(remote: null, abort: () => { });
        healthy.IdleBytes = 600_000;
        healthy.AddBytes(600_000);
        flood.AddBytes(8 << 20);

        healthy.AddBytes(64 << 10);
        Assert.True(flood.IsEvicted);
        Assert.False(healthy.IsEvicted);
        Assert.False(healthy.IsCrowded);

        healthy.AddBytes(1 << 20);
        Assert.True(healthy.IsEvicted);
    }
}
