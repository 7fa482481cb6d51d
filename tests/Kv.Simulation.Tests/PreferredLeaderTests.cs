using Kv.Raft;
using Kv.Replication;
using Kv.Simulation.Tests.Hosts;
using Kv.Store;

namespace Kv.Simulation.Tests;

/// <summary>A priority decides who leads, and never whether there is a leader.</summary>
public sealed class PreferredLeaderTests
{
    [Fact]
    public void The_leadership_moves_without_a_failed_write_and_a_manual_move_holds_for_a_minute()
    {
        using var quiet = new QuietCluster();
        (MemberProcess preferred, MemberProcess other) = (quiet.Followers[0], quiet.Followers[1]);
        preferred.View.Rank.IsPreferred = true;
        quiet.WriteFor(7, other, static error => Assert.Equal(KvError.None, error));
        Assert.Same(preferred, quiet.Leader);

        preferred.Do(() => preferred.Member.Inbox.Post(ReplicaEvent.Transfer(new NodeId(other.Host.Id))));

        quiet.WriteFor(55, other);
        Assert.Same(other, quiet.Leader);
        quiet.Require(() => preferred.View.IsLeader, seconds: 10);
    }

    [Theory]
    [InlineData("stopping")]
    [InlineData("cut off")]
    [InlineData("hung")]
    public void A_member_in_trouble_is_not_asked_to_lead(string trouble)
    {
        using var quiet = new QuietCluster();
        (MemberProcess leader, MemberProcess preferred) = (quiet.Leader, quiet.Followers[0]);
        List<Succession> said = [];
        leader.View.Rank.Changed = (succession, _) => said.Add(succession);
        preferred.View.Rank.IsPreferred = true;
        quiet.WriteFor(1, leader);

        preferred.View.Rank.IsLeaving = trouble == "stopping";
        quiet.Cluster.Network[leader.Host.Id, preferred.Host.Id].IsCut = trouble == "cut off";
        if (trouble == "hung")
            preferred.Host.Delay(HostFiles.All, TimeSpan.MaxValue);
        quiet.WriteFor(30, leader);

        Assert.Equal([Succession.NotSteady], said);
    }

    [Fact]
    public void A_member_does_not_lead_while_it_reaches_fewer_voters_than_the_leader()
    {
        using var quiet = new QuietCluster();
        (MemberProcess leader, MemberProcess preferred) = (quiet.Leader, quiet.Followers[0]);
        var link = quiet.Cluster.Network[preferred.Host.Id, quiet.Followers[1].Host.Id];
        (preferred.View.Rank.IsPreferred, link.IsCut) = (true, true);

        quiet.WriteFor(15, leader);
        Assert.Same(leader, quiet.Leader);

        link.IsCut = false;
        quiet.Require(() => preferred.View.IsLeader, seconds: 7);
    }

    [Fact]
    public void A_member_leads_only_once_it_has_applied_the_log()
    {
        using var quiet = new QuietCluster();
        (MemberProcess leader, MemberProcess preferred) = (quiet.Leader, quiet.Followers[0]);
        (preferred.View.Rank.IsPreferred, preferred.ApplyDelay) = (true, TimeSpan.FromSeconds(1));
        List<Succession> said = [];
        leader.View.Rank.Changed = (succession, _) => said.Add(succession);

        quiet.WriteFor(20, leader);
        Assert.DoesNotContain(Succession.HandingOver, said);

        preferred.ApplyDelay = TimeSpan.Zero;
        quiet.Require(() => preferred.View.IsLeader, seconds: 15);
    }

    [Fact]
    public void A_member_that_fails_whenever_it_leads_gets_the_leadership_ever_more_rarely()
    {
        using var quiet = new QuietCluster();
        Host flaky = quiet.Followers[0].Host;
        int failures = 0;
        for (int second = 0; second < 600; second++)
        {
            if (flaky.Process is { View.IsLeader: true })
            {
                failures++;
                flaky.Crash();
                quiet.World.RunFor(TimeSpan.FromSeconds(5));
                flaky.Start();
            }

            flaky.Process!.View.Rank.IsPreferred = true;
            quiet.World.RunFor(TimeSpan.FromSeconds(1));
        }

        Assert.InRange(failures, 6, 14);
    }

    [Fact]
    public void A_failover_goes_to_the_other_preferred_member_and_takes_no_longer()
    {
        var plain = Enumerable.Range(1, 30).Select(seed => FailOver(seed, hasPriorities: false)).ToArray();
        var ranked = Enumerable.Range(1, 30).Select(seed => FailOver(seed, hasPriorities: true)).ToArray();

        Assert.InRange(ranked.Count(each => each.IsToSecond), 28, 30);
        Assert.InRange(ranked.Average(each => each.Seconds), 0, plain.Average(each => each.Seconds));
    }

    [Fact]
    public void The_only_survivor_with_the_last_write_wins_and_then_hands_over()
    {
        using var quiet = new QuietCluster();
        (MemberProcess first, MemberProcess second) = Prefer(quiet, hasPriorities: true);
        MemberProcess small = quiet.Followers[1];
        quiet.Cluster.Network[first.Host.Id, second.Host.Id].IsCut = true;
        quiet.Write(first);
        quiet.World.RunFor(TimeSpan.FromMilliseconds(200));

        first.Host.Crash();

        quiet.Require(() => small.View.IsLeader, seconds: 2);
        quiet.Require(() => second.View.IsLeader, seconds: 7);
    }

    private static (MemberProcess First, MemberProcess Second) Prefer(QuietCluster quiet, bool hasPriorities)
    {
        (MemberProcess first, MemberProcess second) = (quiet.Leader, quiet.Followers[0]);
        first.View.Rank.IsPreferred = second.View.Rank.IsPreferred = hasPriorities;
        quiet.World.RunFor(TimeSpan.FromSeconds(7));
        return (first, second);
    }

    private static (bool IsToSecond, double Seconds) FailOver(int seed, bool hasPriorities)
    {
        using var quiet = new QuietCluster(seed: seed);
        (MemberProcess first, MemberProcess second) = Prefer(quiet, hasPriorities);
        TimeSpan start = quiet.World.Now;
        first.Host.Crash();
        quiet.Require(() => quiet.Cluster.Running.Any(static process => process.View.IsLeader), seconds: 5);
        return (second.View.IsLeader, (quiet.World.Now - start).TotalSeconds);
    }
}
