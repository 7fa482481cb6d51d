using System.Text.RegularExpressions;
using Kv.Operator.Api;
using Kv.Operator.StatusPage;
using Kv.Testing;
using static System.StringComparison;

namespace Kv.Operator.Tests.StatusPage;

/// <summary>Tests that what the page says about a cluster is true, and comes from the cluster's status.</summary>
[Quick]
public sealed partial class ClusterRowTests
{
    private readonly V1KvCluster _cluster = PageSamples.Healthy("demo");

    [Theory]
    [InlineData(Urgencies.Now, "Act now")]
    [InlineData(Urgencies.Today, "Act today")]
    [InlineData(Urgencies.Soon, "Act soon")]
    [InlineData(null, "Act now")]
    public void A_problem_decides_the_badge_in_every_phase(string? urgency, string badge)
    {
        _cluster.Status.Problems = [new() { Reason = "Any", Urgency = urgency, Message = "It is bad." }];
        _cluster.Status.Conditions = null; // Their table only quotes them.
        foreach (string phase in new[] { "Running", "Paused", "Hibernated", "Standby", "Scaling", "Deleting" })
        {
            (_cluster.Status.Phase, _cluster.Status.Message) = (phase, "It is bad.");
            string text = Read();

            Assert.Contains("1 cluster, 1 with problems.", text, Ordinal);
            Assert.Contains($"data/demo {badge} ", text, Ordinal);
            Assert.DoesNotContain("healthy", text, OrdinalIgnoreCase);
        }
    }

    [Theory]
    [InlineData("Running", "None", ClusterState.Healthy)]
    [InlineData("Running", null, ClusterState.New)]
    [InlineData("Forming", "None", ClusterState.Working)]
    [InlineData("Unavailable", "None", ClusterState.Working)]
    public void Without_a_problem_the_phase_decides_and_conditions_do_not(
        string phase, string? attention, ClusterState state)
    {
        (_cluster.Status.Phase, _cluster.Status.Attention) = (phase, attention);
        PageSamples.Set(_cluster, "Degraded", "True", "Any");

        Assert.Equal(state, ClusterStates.Of(_cluster));
    }

    [Fact]
    public void Every_problem_is_named_in_the_row_and_listed_with_its_urgency_and_advice()
    {
        PageSamples.With(_cluster, "MemberDown", Urgencies.Today, "demo-2 is down.");
        PageSamples.With(_cluster, "InvalidSpec", Urgencies.Soon, "The quota is no size.");

        Assert.Contains(
            "demo-2 is down. Also: InvalidSpec. " +
            "Act today: demo-2 is down. (MemberDown) What to do: Fix MemberDown. " +
            "Act soon: The quota is no size. (InvalidSpec) What to do: Fix InvalidSpec.",
            Read(),
            Ordinal);
    }

    [Fact]
    public void A_long_message_is_cut_between_two_words()
    {
        PageSamples.With(_cluster, "Any", Urgencies.Now, string.Join(' ', Enumerable.Repeat("unreachable", 30)));

        Assert.Contains("unreachable unreachable … Act now:", Read(), Ordinal);
    }

    [Fact]
    public void The_snapshot_of_a_deleted_cluster_with_the_same_name_is_not_a_backup()
    {
        _cluster.Metadata.CreationTimestamp = DateTime.UtcNow;

        string text = Read(PageSamples.Done("demo", 1));

        Assert.Contains(" no backup ", text, Ordinal);
        Assert.Contains("UTC, before this KvCluster was created", text, Ordinal);
    }

    [Fact]
    public void The_backup_is_the_newest_moment_that_can_be_restored()
    {
        _cluster.Metadata.CreationTimestamp = DateTime.UnixEpoch;
        _cluster.Status.RestorableUntil = DateTime.UnixEpoch.AddDays(1);

        string text = Read(PageSamples.Done("demo", 1));

        Assert.Contains(" backup 1970-01-02 00:00:00 UTC ", text, Ordinal);
        Assert.DoesNotContain("before this KvCluster", text, Ordinal);
    }

    [Theory]
    [InlineData(1, " 3 of 3 ready ")]
    [InlineData(5, " 3 of 5 ready ")]
    public void No_more_members_are_ready_than_are_counted(int wanted, string figure)
    {
        _cluster.Spec.Replicas = wanted;

        Assert.Contains(figure, Read(), Ordinal);
    }

    [Theory]
    [InlineData(24L << 10, "under 1 MiB")]
    [InlineData(1600L << 10, "about 1.6 MiB")]
    [InlineData(25_900L << 10, "about 25 MiB")]
    [InlineData(412L << 20, "about 410 MiB")]
    public void A_size_from_the_status_claims_no_more_precision_than_it_has(long bytes, string size)
    {
        foreach (KvMemberStatus member in _cluster.Status.Members!)
            member.DbSize = bytes;

        Assert.Contains($"ready {size} no backup", Read(), Ordinal);
        Assert.Contains($"{size} of 8.0 GiB", Read(), Ordinal);
    }

    [GeneratedRegex("</?(code|time|span|strong)[^>]*>")]
    private static partial Regex InlineTags();

    [GeneratedRegex(@"(<[^>]*>|\s)+")]
    private static partial Regex OtherTagsAndSpaces();

    /// <summary>Returns the text of the page's sections.</summary>
    private string Read(params V1KvSnapshot[] snapshots)
    {
        var view = PageView.Of(PageSamples.Of(_cluster, snapshots));
        string html = string.Concat(view.Parts.Select(part => part.Element));
        return OtherTagsAndSpaces().Replace(InlineTags().Replace(html, ""), " ");
    }
}
