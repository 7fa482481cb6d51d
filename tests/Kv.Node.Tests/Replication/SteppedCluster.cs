using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;

namespace Kv.Node.Tests.Replication;

/// <summary>A single-threaded cluster on simulated disks. Time advances only when the test ticks, and all pending work
/// runs between ticks.</summary>
internal sealed class SteppedCluster : IDisposable
{
    private const int StepsMax = 100_000;
    private const int TicksMax = 400;

    private readonly Dictionary<ulong, SimulatedDisk> _disks = [];
    private readonly SortedDictionary<ulong, SteppedMember> _members = [];
    private readonly ClusterMember[] _founders;
    private readonly Random _random;
    private readonly Func<MemberSetup, SimulatedDisk, MemberSetup>? _adjust;
    private int _lives;

    /// <param name="adjust">Changes the setup of each member that starts, given its disk.</param>
    public SteppedCluster(int founders = 3, int seed = 1, Func<MemberSetup, SimulatedDisk, MemberSetup>? adjust = null)
    {
        _adjust = adjust;
        _random = new Random(seed);
        _founders = [.. Enumerable.Range(1, founders).Select(id => MemberSetup.Member((ulong)id))];
        foreach (ClusterMember founder in _founders)
            Start(founder.Id);
    }

    public MemoryNetwork Network { get; } = new();

    public IEnumerable<SteppedMember> Members => _members.Values;

    public SteppedMember this[ulong id] => _members[id];

    /// <summary>The current leader. Throws if there is none.</summary>
    public SteppedMember Leader => Members.First(member => member.View.IsLeader && member.View.Leader == member.Id
        && Members.All(other => other.View.Term <= member.View.Term));

    public IEnumerable<SteppedMember> Followers => Members.Where(member => !member.View.IsLeader);

    public SimulatedDisk Disk(ulong id)
    {
        if (!_disks.TryGetValue(id, out SimulatedDisk? disk))
            _disks[id] = disk = new SimulatedDisk(new Random(_random.Next()));
        return disk;
    }

    /// <summary>Starts an initial member, restarts an existing one, or starts one that joins.</summary>
    public SteppedMember Start(ulong id, bool isForced = false)
    {
        bool isFounder = _founders.Any(founder => founder.Id == id);
        var setup = new MemberSetup(id, isFounder ? _founders : [])
        {
            Network = Network.For(id),
            Life = _lives++,
            IsForced = isForced,
        };
        var member = SteppedMember.Start(Disk(id), _adjust?.Invoke(setup, Disk(id)) ?? setup);
        _members[id] = member;
        Network.Connect(member, Disk(id));
        return member;
    }

    /// <summary>Simulates a power failure on the member. Unsynced data may be lost.</summary>
    public void Kill(ulong id)
    {
        Network.Disconnect(new NodeId(id));
        if (_members.Remove(id, out SteppedMember? member))
            member.Dispose();
        Disk(id).Crash();
    }

    /// <summary>Runs all pending work without advancing time.</summary>
    public void Settle()
    {
        for (int step = 0; step < StepsMax; step++)
        {
            bool isBusy = false;
            foreach (SteppedMember member in Members)
                isBusy |= member.Step();
            isBusy |= Network.Deliver();
            if (!isBusy)
                return;
        }

        Assert.Fail("The cluster does not come to rest.");
    }

    public void Tick(int count = 1)
    {
        for (int tick = 0; tick < count; tick++)
        {
            foreach (SteppedMember member in Members)
                member.Tick();
            Settle();
        }
    }

    /// <summary>Ticks until the condition holds.</summary>
    public void Until(Func<bool> isSo, string what)
    {
        Settle();
        for (int tick = 0; !isSo(); tick++)
        {
            Assert.True(tick < TicksMax, $"It never came to this: {what}.");
            Tick();
        }
    }

    /// <summary>Ticks until all members agree on a leader.</summary>
    public SteppedMember Elect()
    {
        Until(
            () => Members.Any(member => member.View.IsLeader)
                && Members.All(member => member.View.Leader == Leader.Id), "one leads");
        return Leader;
    }

    /// <summary>Proposes a membership change through a member and returns the result.</summary>
    public KvError Change(SteppedMember through, ConfChangeType type, ulong member, byte[] context)
    {
        ConfProposal change = through.BeginChange(type, member, context);
        Settle();
        Assert.True(change.Done.IsCompleted, "The change was not answered.");
        return change.Done.Result;
    }

    public long Put(SteppedMember member, string key, string value)
    {
        PendingPut put = member.BeginPut(key, value);
        Settle();
        return put.Revision();
    }

    /// <summary>Ticks until all members have the same applied index, then compares their stores.</summary>
    public void AssertEqual()
    {
        Until(
            () => Members.All(member => member.View.Applied == Leader.View.Committed
                && member.View.Applied == Leader.View.Applied), "all are as far as the leader");
        foreach (SteppedMember member in Members)
        {
            Assert.Equal(Leader.Store.Kv.CurrentRevision, member.Store.Kv.CurrentRevision);
            Assert.Equal(Leader.Hash(), member.Hash());
            Assert.Equal(Leader.Store.Members.Members.Select(Text), member.Store.Members.Members.Select(Text));
            Assert.Equal(Leader.Status.Conf, member.Status.Conf);
        }
    }

    public void Dispose()
    {
        foreach (SteppedMember member in Members)
            member.Dispose();
        foreach (SimulatedDisk disk in _disks.Values)
            disk.Dispose();
    }

    private static string Text(ClusterMember member) =>
        $"{member.Id} {member.Name} {member.IsLearner} {string.Join(',', member.PeerUrls)}";
}
