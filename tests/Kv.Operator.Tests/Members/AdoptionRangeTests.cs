using System.Net;
using System.Net.Sockets;
using k8s.Models;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Adoption;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Readers;
using Kv.Operator.Hosting.CommandLine;
using Kv.Operator.Members;
using Kv.Operator.Tests.Kubernetes;
using Kv.Operator.Tests.Reconciling;
using Kv.Testing;

namespace Kv.Operator.Tests.Members;

/// <summary>Follows <c>--adoption-ranges</c> from the command line to the socket.</summary>
[Quick]
public sealed class AdoptionRangeTests
{
    [Theory]
    [InlineData("", "http://127.0.0.1", false)]
    [InlineData("0.0.0.0/0, ::/0", "http://127.0.0.1", true)]
    [InlineData("127.9.0.0/16, 127.0.0.1/32", "http://localhost", true)]
    [InlineData("none", "http://127.0.0.1", false)]
    [InlineData("127.9.0.0/16", "https://127.0.0.1", false)]
    [InlineData("127.9.0.0/16", "http://localhost", false)]
    [InlineData("::/0", "http://[::ffff:127.0.0.1]", false)]
    public async Task The_operator_connects_only_within_the_ranges(string ranges, string host, bool isAllowed)
    {
        using var listener = new TcpListener(IPAddress.Loopback, port: 0);
        listener.Start();
        var etcd = new EtcdSource { Endpoints = [$"{host}:{((IPEndPoint)listener.LocalEndpoint).Port}"] };
        var cluster = new V1KvCluster
        {
            Metadata = new V1ObjectMeta { Name = "demo", NamespaceProperty = "default" },
            Spec = new KvClusterSpec { Bootstrap = new BootstrapSpec { FromEtcd = etcd } },
        };
        var options = OperatorOptions.Parse([$"--adoption-ranges={ranges}"], _ => null, out _);
        using var harness = new SnapshotHarness();
        using MemberChannels channels = TestMembers.Channels();
        var reader = new AdoptionSourceReader(harness.Api, TestMembers.Client(channels), new OperatorLogin());
        var layout = new ClusterLayout(cluster, options.Defaults);

        Task<SourceObservation?> looking = reader.LookAsync(
            layout, DesiredStateReader.Read(layout, new PlanTimeouts()), new ClusterRecord(), [],
            CancellationToken.None);
        await Soon.IsTrueAsync(() => looking.IsCompleted || listener.Pending());
        Assert.Equal(isAllowed, listener.Pending());
        listener.Stop(); // resets the connection, so that the query fails at once

        SourceObservation? look = await looking;
        Assert.Equal(BlockReason.EtcdUnreachable, look!.Observed.BlockReason);
        Assert.Equal(!isAllowed, look.Observed.Problem.Contains("--adoption-ranges", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("10.0.0.0")]
    [InlineData(",")]
    public void A_malformed_range_stops_the_start(string ranges)
    {
        OperatorOptions.Parse([$"--adoption-ranges={ranges}"], _ => null, out IReadOnlyList<string> faults);

        Assert.Equal([$"Invalid value '{ranges}' for --adoption-ranges."], faults);
    }
}
