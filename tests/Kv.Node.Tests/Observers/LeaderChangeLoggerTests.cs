using Kv.Node.Tests.Logging;
using Kv.Raft;
using Kv.Replication;
using Kv.Server.Leaders;

namespace Kv.Node.Tests.Observers;

public sealed class LeaderChangeLoggerTests
{
    [Fact]
    public void Each_leader_change_or_loss_is_logged_once()
    {
        var view = new ReplicaView();
        var log = new RecordingLogger();
        var leaderLogger = new LeaderChangeLogger(view, memberId: 0xA1, TimeProvider.System, log);
        leaderLogger.Look();
        Lead(0xB2);
        Lead(0xB2);
        Lead(0);

        Assert.Equal(
            [
                "Information: elected leader localMemberId=a1 leader=b2 term=7",
                "Warning: lost leader localMemberId=a1 term=7",
            ],
            log.Lines);

        void Lead(ulong leader)
        {
            view.OnSoftState(new SoftState(new NodeId(leader), RaftRole.Follower), term: 7, leaderChanged: true);
            leaderLogger.Look();
        }
    }
}
