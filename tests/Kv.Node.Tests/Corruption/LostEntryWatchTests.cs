using Kv.Raft;
using Kv.Replication;
using Kv.Testing;

namespace Kv.Node.Tests.Corruption;

public sealed class LostEntryWatchTests
{
    [Theory]
    [InlineData(100, 0, true)]
    [InlineData(1, 0, false)]
    [InlineData(2000, 0, false)]
    [InlineData(100, 1, false)]
    public void Only_steady_heartbeats_to_a_log_that_stands_still_prove_a_loss(int pause, ulong growth, bool isLost)
    {
        var time = new ManualTime();
        var watch = new LostEntryWatch(time, TimeSpan.FromSeconds(1));
        DatabaseDamage? loss = null;

        for (ulong beat = 0; beat < 40; beat++)
        {
            time.Advance(TimeSpan.FromMilliseconds(pause));
            loss ??= watch.OnFound(new(ContradictionKind.EntryIsMissing, new NodeId(2), Index: 99, beat * growth));
        }

        Assert.Equal(isLost, loss is { Kind: DamageKind.Log });
    }
}
