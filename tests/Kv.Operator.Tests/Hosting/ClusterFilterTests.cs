using Kv.Kubernetes;
using Kv.Kubernetes.Informers;
using Kv.Operator.Api;
using Kv.Operator.Hosting.Controllers;
using Kv.Testing;

namespace Kv.Operator.Tests.Hosting;

[Quick]
public sealed class ClusterFilterTests
{
    [Theory]
    [InlineData(null, null, false)]
    [InlineData(null, "b7", true)]
    [InlineData("b7", "b7", false)]
    public void A_report_of_the_archive_wakes_the_cluster_only_with_a_new_mark(
        string? before, string? after, bool wakes)
    {
        var change = new EntityChange<V1KvCluster>(WatchEventType.Modified, Reporting(1, before), Reporting(2, after));

        Assert.Equal(wakes, KvClusterController.Matters(change));
    }

    private static V1KvCluster Reporting(long revision, string? successor) => new()
    {
        Metadata = new(),
        Status = new() { Archive = new() { UntilRevision = revision, ReplacedBy = successor } },
    };
}
