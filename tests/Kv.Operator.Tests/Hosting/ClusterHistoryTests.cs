using Kv.Operator.Clusters.Model;
using Kv.Operator.Clusters.Observing.Trends;
using Kv.Testing;

namespace Kv.Operator.Tests.Hosting;

[Quick]
public sealed class ClusterHistoryTests
{
    private static readonly DateTimeOffset Start = DateTimeOffset.UnixEpoch;

    [Fact]
    public void A_restart_and_a_restore_leave_gaps_instead_of_spikes()
    {
        var history = new ClusterHistory();
        history.Add(Start, [Answer(cluster: 1, revision: 100, (100, 1))]);
        history.Add(Start.AddMinutes(1), [Answer(cluster: 1, revision: 700, (600, 2))]);
        history.Add(Start.AddMinutes(2), [Answer(cluster: 1, revision: 760, (5, 0.1))]);
        history.Add(Start.AddMinutes(3), [Answer(cluster: 2, revision: 1_000_000_760, (9, 0.2))]);

        Assert.Equal(
            [(null, null), (10, 0.002), (1, null), (null, null)],
            history.Samples.Select(each => (each.WritesPerSecond, each.WriteSeconds)));
    }

    [Fact]
    public void It_keeps_one_sample_a_minute_for_an_hour()
    {
        var history = new ClusterHistory();
        for (int second = 0; second < 10_000; second++)
            history.Add(Start.AddSeconds(second), [Answer(cluster: 1, second, default)]);

        Assert.Equal(60, history.Samples.Count);
    }

    private static ObservedMemberStatus Answer(ulong cluster, long revision, (long, double) writes) =>
        new("demo-0", 7, cluster) { Revision = revision, Writes = writes };
}
