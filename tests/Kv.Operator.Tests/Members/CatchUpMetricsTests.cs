using Kv.Operator.Clusters.Observing.Trends;
using Kv.Operator.Members;
using Kv.Operator.Tests.Programs;
using Kv.Testing;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;

namespace Kv.Operator.Tests.Members;

[Quick]
public sealed class CatchUpMetricsTests
{
    private const string Page = """
        # TYPE kv_node_snapshot_progress_bytes_total counter
        kv_node_snapshot_progress_bytes_total 4.294967296e+09
        etcd_network_snapshot_receive_inflights_total{From="a"} 0
        etcd_network_snapshot_receive_inflights_total{From="b"} 1
        etcd_network_snapshot_receive_failures{From="a"} 2
        etcd_network_snapshot_receive_failures{From="b"} 1
        etcd_network_snapshot_receive_success{From="a"} 4
        etcd_server_proposals_applied_total 77
        etcd_mvcc_db_total_size_in_bytes 20480
        etcd_mvcc_db_total_size_in_bytes_other 1
        """;

    [Fact]
    public void The_series_of_each_metric_are_added_up()
    {
        var expected = new CatchUpMetrics
        {
            SnapshotBytes = 4L << 30,
            IsBusy = true,
            FailedTransfers = 3,
            CompletedTransfers = 4,
            AppliedIndex = 77,
            StoreBytes = 20480,
        };

        Assert.Equal(expected, CatchUpMetrics.Parse(Page));
        Assert.Equal(new CatchUpMetrics(), CatchUpMetrics.Parse("kv_node_snapshot_progress_bytes_total many\n<p>"));
    }

    [Fact]
    public void The_node_has_each_metric_that_the_operator_reads()
    {
        string[] names =
            File.ReadAllLines(Path.Combine(ChartFiles.Root, "tests/Kv.Node.Tests/Metrics/released-metrics.txt"));

        var read = CatchUpMetrics.Parse(string.Concat(names.Select(line => $"{line.Split(' ')[0]} 1\n")));

        Assert.True(read.IsBusy);
        Assert.All<long?>(
            [read.SnapshotBytes, read.CompletedTransfers, read.FailedTransfers, read.AppliedIndex, read.StoreBytes],
            value => Assert.Equal(1, value));
    }

    [Fact]
    public void A_complete_transfer_shows_that_the_member_can_receive()
    {
        var watch = new CatchUpWatch();
        watch.Add(new(), furthest: 0, now: default);
        watch.Add(new() { FailedTransfers = 3 }, furthest: 0, now: default);
        Assert.True(watch.FailsToReceive);

        watch.Add(new() { FailedTransfers = 3, CompletedTransfers = 1 }, furthest: 0, now: default);

        Assert.False(watch.FailsToReceive);
    }

    [Theory]
    [InlineData(500_000, 500_000)]
    [InlineData(3_000_000, null)]
    public async Task A_page_of_metrics_may_be_long_but_not_endless(int length, int? read)
    {
        await using WebApplication server = await LocalWebApplication.StartAsync(
            app => app.Run(http => http.Response.WriteAsync(new string('#', length))));
        using var channels = new MemberChannels(TimeProvider.System);
        var url = new Uri(server.Urls.Single());

        string? page = await channels.GetMetricsAsync(
            new("demo-0", url, url.Authority), TimeSpan.FromMinutes(1), CancellationToken.None);

        Assert.Equal(read, page?.Length);
    }
}
