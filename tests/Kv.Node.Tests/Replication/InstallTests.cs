using System.Text;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files.Pages;
using Kv.Files.Snap;
using Kv.Node.Tests.Store;
using Kv.Node.Tests.Watching;
using Kv.Raft;
using Kv.Replication;
using Kv.Store;
using Kv.Store.Watching;
using Kv.Testing.Members;

namespace Kv.Node.Tests.Replication;

/// <summary>Tests a follower that is so far behind that the leader sends it a snapshot.</summary>
public sealed class InstallTests
{
    [Fact]
    public void A_follower_that_is_too_far_behind_receives_a_snapshot()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        world.CatchUp();
        Assert.Equal(1, world.Cluster.Network.SnapshotsSent);
        world.Cluster.AssertEqual();

        // The follower then works normally: it applies entries, serves requests and restarts.
        world.Cluster.Put(world.Follower, "after", "x");
        world.Cluster.Kill(world.Id);
        world.Cluster.Put(world.Leader, "later", "y");
        world.Cluster.Start(world.Id);
        world.Cluster.Elect();
        world.Cluster.AssertEqual();
        Assert.Equal("x", world.Follower.Get("after"));
    }

    [Fact]
    public void A_snapshot_without_a_v2_store_still_leaves_a_snap_file_with_the_members()
    {
        using var world = new LaggingFollowerCluster();
        world.Cluster.Network.OmitsV2Store = true;
        world.Miss();
        world.CatchUp();
        world.Cluster.Kill(world.Id);
        world.Cluster.Start(world.Id);

        string path = SnapDirectory.PathOf(SteppedMember.Files.Snapshots, world.Follower.Opened.Contents.From);
        Assert.True(world.Cluster.Disk(world.Id).FileExists(path));
        SnapFile file = SnapDirectory.Load(world.Cluster.Disk(world.Id), path, out _)!;
        Assert.Equal(["m1", "m2", "m3"], V2Document.Read(file.Document.Span).Members.Select(member => member.Name));
        world.Cluster.AssertEqual();
    }

    [Fact]
    public void A_snapshot_carries_all_parts_of_the_store()
    {
        using var world = new LaggingFollowerCluster();
        world.Apply(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 5, TTL = 60 } });
        world.Miss(leader =>
        {
            world.Apply(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 5 } });
            world.Apply(new InternalRaftRequest { LeaseGrant = new LeaseGrantRequest { ID = 6, TTL = 60 } });
            PendingPut put = leader.BeginPut("leased", "x", lease: 6);
            world.Cluster.Settle();
            put.Revision();
            world.Apply(new InternalRaftRequest
            {
                Alarm = new AlarmRequest
                {
                    Action = AlarmRequest.Types.AlarmAction.Activate,
                    Alarm = AlarmType.Nospace,
                    MemberID = 1,
                },
            });
            world.Apply(new InternalRaftRequest
            {
                Alarm = new AlarmRequest
                {
                    Action = AlarmRequest.Types.AlarmAction.Deactivate,
                    Alarm = AlarmType.Nospace,
                    MemberID = 1,
                },
            });
            world.Apply(new InternalRaftRequest { AuthRoleAdd = new AuthRoleAddRequest { Name = "reader" } });
            world.Apply(new InternalRaftRequest
            {
                ClusterVersionSet = new Membershippb.ClusterVersionSetRequest { Ver = "3.6.0" },
            });
        });
        StoreParts store = world.Follower.Store;
        world.CatchUp();

        Assert.Same(store, world.Follower.Store);
        Assert.False(store.Leases.Exists(5));
        Assert.True(store.Leases.TryGetKeys(6, out byte[][]? keys));
        Assert.Equal(["leased"], keys.Select(Encoding.UTF8.GetString));
        Assert.Empty(store.Alarms.Texts());
        Assert.Equal(["reader"], store.Auth.RoleNames);
        Assert.Equal(world.Leader.Store.Auth.Revision, store.Auth.Revision);
        Assert.Equal("3.6.0", store.Members.Version);
        Assert.Equal(1, world.Follower.Tokens.DropAllCount);

        // The installed state must handle later entries just as the leader's does.
        world.Apply(new InternalRaftRequest { LeaseRevoke = new LeaseRevokeRequest { ID = 6 } });
        Assert.Null(world.Follower.Get("leased"));
        world.Cluster.AssertEqual();
    }

    [Fact]
    public void Running_reads_finish_on_the_old_store()
    {
        using var world = new LaggingFollowerCluster();
        StoreParts store = world.Follower.Store;
        world.Follower.Commit();
        using RangeReply all = store.Kv.Range(Some.Range("key", "kez").ToByteArray(), StoreHarness.Header);
        RangeStream stream = store.Kv.OpenStream(Some.Range("key", "kez").ToByteArray(), 1);
        using (RangeReply part = stream.Next(StoreHarness.Header))
            Assert.Equal(10, part.KeyCount);
        using ReadTransaction file = store.Backend.BeginRead();
        byte[] before = new byte[file.Bytes];
        file.ReadSnapshot(0, before);

        world.Miss();
        world.CatchUp();
        RangeResponse old = RangeResponse.Parser.ParseFrom(StoreHarness.Copy(all, 100));
        Assert.Equal(10, old.Count);
        Assert.All(old.Kvs, row => Assert.Equal("old", row.Value.ToStringUtf8()));
        byte[] after = new byte[file.Bytes];
        Assert.Equal(after.Length, file.ReadSnapshot(0, after));
        Assert.True(before.AsSpan().SequenceEqual(after));
        Assert.Equal("59", world.Follower.Get("key14"));
    }

    [Fact]
    public void Watchers_receive_all_events_covered_by_the_snapshot()
    {
        using var world = new LaggingFollowerCluster();
        (WatchHub hub, WatchClient client) = Watch(world.Follower);
        long before = world.Follower.Store.Kv.CurrentRevision;
        client.Stream.Create(new WatchCreate(WatchRange.Of("key"u8, "kez"u8)));
        world.Miss();
        world.CatchUp();
        world.Cluster.Put(world.Leader, "key0", "live");

        long[] reported = [.. Events(client).Select(change => change.Kv.ModRevision)];
        Assert.Equal(Enumerable.Range(1, 61).Select(offset => before + offset), reported);
        Assert.Equal(0, hub.Counters.SlowWatchers);
    }

    [Fact]
    public void Watchers_at_a_compacted_revision_are_cancelled()
    {
        using var world = new LaggingFollowerCluster();
        (WatchHub _, WatchClient client) = Watch(world.Follower);
        client.Stream.Create(new WatchCreate(WatchRange.Of("key"u8, "kez"u8)));
        long next = world.Follower.Store.Kv.CurrentRevision + 1;
        world.Miss(leader =>
        {
            world.Cluster.Put(leader, "key0", "x");
            world.Cluster.Put(leader, "key0", "y");
            world.Apply(new InternalRaftRequest { Compaction = new CompactionRequest { Revision = next + 1 } });
        });
        world.CatchUp();
        WatchResponse last = client.ReadAll()[^1];
        Assert.True(last.Canceled);
        Assert.Equal(next + 1, last.CompactRevision);
    }

    /// <summary>The write's outcome is unknown, because its entry may be included in the snapshot.</summary>
    [Fact]
    public void A_pending_write_keeps_waiting_across_a_snapshot_install()
    {
        using var world = new LaggingFollowerCluster();
        world.Cluster.Network.Held.Add(MessageType.Append);
        PendingPut put = world.Follower.BeginPut("through", "x");
        world.Cluster.Settle(); // the leader receives the proposal
        world.Miss(_ => world.Cluster.Network.Held.Clear());
        world.CatchUp();
        Assert.Equal("x", world.Follower.Get("through"));
        Assert.True(put.IsWaiting);
        world.Cluster.Until(() => !put.IsWaiting, "its time is up");
        Assert.Equal(KvError.Timeout, put.Outcome());
    }

    [Fact]
    public void Replication_continues_from_the_log_after_a_slow_snapshot()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        world.Cluster.Network.Held.Add(MessageType.Snapshot);
        world.Cluster.Network.Heal();
        world.Cluster.Until(() => world.Cluster.Network.SnapshotsSent == 1, "the snapshot is on its way");
        for (int put = 0; put < 60; put++)
            world.Cluster.Put(world.Leader, $"key{put}", "while it was sent");

        world.Cluster.Network.Held.Clear();
        world.CatchUp();
        Assert.Equal(1, world.Cluster.Network.SnapshotsSent);
        world.Cluster.AssertEqual();
    }

    [Fact]
    public void A_snapshot_that_got_lost_is_sent_again()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        world.Cluster.Network.Held.Add(MessageType.Snapshot);
        world.Cluster.Network.Heal();
        world.Cluster.Until(() => world.Cluster.Network.SnapshotsSent == 1, "the snapshot is on its way");
        world.Cluster.Network.Cut(world.Leader.Id, world.Follower.Id);
        world.Cluster.Network.Held.Clear();
        world.Cluster.Settle();
        world.CatchUp();
        Assert.Equal(2, world.Cluster.Network.SnapshotsSent);
        world.Cluster.AssertEqual();
    }

    [Fact]
    public void A_sent_snapshot_carries_its_own_metadata()
    {
        using var world = new LaggingFollowerCluster();
        world.Leader.Commit();
        using var sent = StoreSnapshot.Begin(world.Leader.Store.Backend);
        Assert.Equal(world.Leader.View.Applied, sent.Index);
        Assert.Equal(world.Leader.View.Term, sent.Term);
        Assert.Equal(world.Leader.Status.Conf, ConfStates.Of(sent));
        string members = Encoding.UTF8.GetString(sent.ToV2StoreJson());
        Assert.All(sent.Members.Members, member => Assert.Contains($"/0/members/{member.Id}/raftAttributes", members,
            StringComparison.Ordinal));
    }

    [Fact]
    public void The_membership_of_the_snapshot_is_what_later_changes_build_on()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss(leader => AddLearner(world, 4));
        world.CatchUp();
        byte[] moved = MemberJson.Encode(MemberSetup.Member(1) with { PeerUrls = ["http://127.0.0.50:2380"] });
        Assert.Equal(KvError.None, world.Cluster.Change(world.Leader, ConfChangeType.UpdateNode, 1, moved));
        world.Cluster.AssertEqual();
        world.Follower.Commit();
        world.Cluster.Kill(world.Id);
        world.Cluster.Start(world.Id);
        world.Cluster.Elect();
        world.Cluster.AssertEqual();
        Assert.Equal([4UL], world.Follower.Status.Conf.Learners.Select(learner => learner.Value));
    }

    /// <summary>The page file is ahead of the index in the snapshot message. The entries in between arrive twice: in
    /// the page file, and again through the log.</summary>
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_snapshot_ahead_of_its_message_applies_no_entry_twice(bool isOfEtcd34)
    {
        using var world = new LaggingFollowerCluster();
        world.Cluster.Network.TrustsSnapshotMessage = isOfEtcd34;
        world.Miss();
        ConfState conf = world.Leader.Status.Conf;
        world.Cluster.Network.Held.Add(MessageType.Snapshot);
        world.Cluster.Put(world.Leader, "a", "1");
        AddLearner(world, 4);
        world.Cluster.Put(world.Leader, "b", "2");
        world.Cluster.Network.Understate = id => (new EntryId(id.Term, id.Index - 3), conf);
        world.Cluster.Network.Held.Clear();
        world.CatchUp();
        Assert.Equal(1, world.Cluster.Network.SnapshotsSent);
        world.Cluster.AssertEqual();
        Assert.Equal([4UL], world.Follower.Status.Conf.Learners.Select(learner => learner.Value));
    }

    /// <summary>The page file is ahead of the index in the snapshot message, and the power fails before the entries in
    /// between reach the WAL.</summary>
    [Fact]
    public void A_snapshot_ahead_of_its_message_survives_a_crash()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        ConfState conf = world.Leader.Status.Conf;
        MemoryNetwork network = world.Cluster.Network;
        network.Held.Add(MessageType.Snapshot);
        network.Understate = id => (new EntryId(id.Term, id.Index - 3), conf);
        network.Heal();
        world.Cluster.Until(() => network.SnapshotsSent == 1, "a snapshot is on its way");
        ulong sent = world.Leader.View.Applied;
        network.Held.Add(MessageType.Append);
        network.Held.Remove(MessageType.Snapshot);
        world.Cluster.Until(() => world.Follower.View.Applied >= sent - 3, "it is installed");

        world.Cluster.Kill(world.Id);
        world.Cluster.Disk(world.Id).Crash();
        world.Cluster.Start(world.Id);

        Assert.Equal(sent, world.Follower.View.Applied);
        network.Held.Clear();
        world.Cluster.Elect();
        world.Cluster.AssertEqual();
    }

    [Fact]
    public void Install_leaves_a_valid_snap_file_and_no_received_page_file()
    {
        using var world = new LaggingFollowerCluster();
        world.Miss();
        world.CatchUp();
        IReadOnlyList<string> names = world.Cluster.Disk(world.Id).List(SteppedMember.Files.Snapshots);
        Assert.DoesNotContain(names, name => name.EndsWith(".snap.db", StringComparison.Ordinal));
        string newest = Path.Combine(SteppedMember.Files.Snapshots,
            SnapDirectory.Names(world.Cluster.Disk(world.Id), SteppedMember.Files.Snapshots)[^1]);
        SnapFile? snap = SnapDirectory.Load(world.Cluster.Disk(world.Id), newest, out string fault);
        Assert.True(snap is not null, fault);
        Assert.Equal([1UL, 2UL, 3UL], snap.Members.Voters);
        Assert.False(snap.Document.IsEmpty);
    }

    /// <summary>Otherwise the member would crash when it tried to install the missing page file.</summary>
    [Fact]
    public void A_snapshot_without_its_page_file_is_ignored()
    {
        using var world = new LaggingFollowerCluster();
        ulong applied = world.Follower.View.Applied;
        world.Follower.Inbox.Post(ReplicaEvent.Received(new Message
        {
            Type = MessageType.Snapshot,
            From = world.Leader.Id,
            To = world.Follower.Id,
            Term = world.Leader.View.Term,
            Snapshot = new Snapshot(new EntryId(world.Leader.View.Term, 1000), world.Leader.Status.Conf),
        }));
        world.Cluster.Settle();
        Assert.Equal(applied, world.Follower.View.Applied);
        world.Cluster.AssertEqual();
    }

    private static void AddLearner(LaggingFollowerCluster world, ulong id)
    {
        byte[] learner = MemberJson.Encode(MemberSetup.Member(id) with { IsLearner = true });
        Assert.Equal(KvError.None, world.Cluster.Change(world.Leader, ConfChangeType.AddLearnerNode, id, learner));
    }

    private static (WatchHub Hub, WatchClient Client) Watch(SteppedMember member)
    {
        var identity = new WatchIdentity(MemberSetup.ClusterId, member.Id.Value, () => member.View.Term);
        var hub = new WatchHub(member.Store.Kv, new InlineLane(), identity, WatchLimits.Default, new Random(1));
        member.Store.Kv.Changes = hub;
        return (hub, new WatchClient(hub));
    }

    private static IEnumerable<Mvccpb.Event> Events(WatchClient client) =>
        client.ReadAll().SelectMany(response => response.Events);
}
