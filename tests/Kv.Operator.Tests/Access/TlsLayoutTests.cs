using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;
using Kv.Testing;

namespace Kv.Operator.Tests.Access;

[Quick]
public sealed class TlsLayoutTests
{
    [Fact]
    public void The_TLS_settings_are_cheap_to_read_and_follow_the_cluster()
    {
        string[] users = [.. Enumerable.Range(0, 1000).Select(number => $"user-{number}")];
        var cluster = new V1KvCluster { Spec = new() { Tls = new() { Client = new() { Users = users } } } };
        var layout = new ClusterLayout(cluster, new OperatorDefaults());
        Assert.True(layout.Tls!.Client!.RequireClientCertificate);

        cluster.Spec.Auth = new AuthSpec { Enabled = true };
        long before = GC.GetAllocatedBytesForCurrentThread();
        TlsSpec? tls = layout.Tls;

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 1, 2000);
        Assert.False(tls!.Client!.RequireClientCertificate);
        Assert.Null(cluster.Spec.Tls.Client.RequireClientCertificate);
    }
}
