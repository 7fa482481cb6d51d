using Kv.Raft;
using Kv.Simulation.Tests.Hosts;
using Kv.Store;

namespace Kv.Simulation.Tests;

/// <summary>Cases in which the simulator must not report a fault of the product.</summary>
public sealed class SimulatorTests
{
    /// <summary>Each round applies an entry at another moment of the comparison, as a lease's expiry may.</summary>
    [Fact]
    public void An_entry_during_the_comparison_of_files_is_no_difference()
    {
        using var quiet = new QuietCluster(members: 5);
        for (int milliseconds = 5; milliseconds < 350; milliseconds += 15)
        {
            quiet.World.After(TimeSpan.FromMilliseconds(milliseconds), () => quiet.Write(quiet.Leader));
            quiet.Convergence.RequireEqual();
            quiet.World.RunFor(TimeSpan.FromSeconds(1));
        }
    }

    [Fact]
    public void Messages_that_waited_for_a_paused_member_do_not_overload_it()
    {
        using var quiet = new QuietCluster();
        MemberProcess leader = quiet.Leader;
        var response = new Message
        {
            Type = MessageType.HeartbeatResponse,
            From = quiet.Followers[0].Member.Id,
            To = leader.Member.Id,
            Term = leader.View.Term,
        };
        KvError? result = null;

        leader.Pause();
        for (int count = 0; count < 2000; count++)
            leader.Host.Receive(response);
        quiet.Write(leader, error => result = error);
        leader.Resume();

        quiet.Require(() => result is not null, seconds: 5);
        Assert.Equal(KvError.None, result);
    }
}
