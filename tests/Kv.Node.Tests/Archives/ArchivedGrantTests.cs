using System.Buffers;
using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Backup;
using Kv.Node.Tests.Store;
using Kv.Raft;
using Kv.Replication;
using Kind = Authpb.Permission.Types.Type;

namespace Kv.Node.Tests.Archives;

/// <summary>A restore gives a role the permissions that it had in the cluster, whichever release that ran.</summary>
public sealed class ArchivedGrantTests
{
    private static readonly Permission Key = new() { PermType = Kind.Readwrite, Key = "a".Bytes() };
    private static readonly Permission Prefix = new(Key) { RangeEnd = "b".Bytes() };
    private static readonly Permission ReadOnlyPrefix = new(Prefix) { PermType = Kind.Read };

    private static IEnumerable<InternalRaftRequest> Requests =>
        [new() { AuthRoleAdd = new() { Name = "role" } }, Grant(Key), Grant(Prefix), Grant(ReadOnlyPrefix)];

    [Fact]
    public async Task A_grant_from_the_feed_of_this_release_is_replayed_by_the_rule_of_etcd()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();
        foreach (InternalRaftRequest request in Requests)
            world.Cluster.Propose(request);
        world.Cluster.Put("last");
        await world.CatchUpAsync();

        await world.RestoreAsync(new RestoreTarget(), store => MustHave(store, Key, Prefix, ReadOnlyPrefix));
    }

    [Fact]
    public async Task A_grant_from_the_feed_of_an_earlier_release_replaces_the_permission()
    {
        await using var world = new ArchiveWorld(founders: 1);
        await world.CatchUpAsync();

        await world.RestoreAsync(new RestoreTarget(), store =>
        {
            var packed = new ArrayBufferWriter<byte>();
            foreach (InternalRaftRequest request in Requests)
                PackedEntries.Write(packed, (int)EntryType.Normal, store.Parts.Backend.Term, request.ToByteArray());
            for (var entry = new PackedEntries(packed.WrittenSpan); entry.MoveNext();)
                store.Apply(entry);
            MustHave(store, Key, ReadOnlyPrefix);
        });
    }

    private static void MustHave(ReplayStore store, params Permission[] expected)
    {
        Assert.True(store.Parts.Auth.TryGetRole("role", out Role? role));
        Assert.Equal(expected, role.KeyPermission);
    }

    private static InternalRaftRequest Grant(Permission permission) =>
        new() { AuthRoleGrantPermission = new() { Name = "role", Perm = permission } };
}
