using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Files;
using Kv.Node.Tests.Store;
using Kv.Replication;
using Kv.Store;
using Kv.Testing;
using Kind = Authpb.Permission.Types.Type;

namespace Kv.Node.Tests.Apply;

/// <summary>Tests grants for a range that the role already has. The role of user "u" starts with read and write access
/// to the key "a" and to the range ["a", "b").</summary>
public sealed class RepeatedGrantTests : IDisposable
{
    private static readonly string[] Ends = ["", "a\0a", "ab", "b", "\0"];
    private static readonly string[] Probes = ["a", "a\0", "a\0b", "a\0c", "aa", "ab", "b"];

    private readonly ApplyHarness _world = Start();

    public void Dispose() => _world.Dispose();

    [Fact]
    public void A_logged_write_is_applied_with_a_right_that_etcd_keeps_but_a_call_is_refused()
    {
        Must(_world, Grant(Kind.Read, "b"));

        Assert.Equal(KvError.None, _world.Put("ax", userName: "u"));
        Assert.Equal(KvError.PermissionDenied, CheckCall(_world, isWrite: true, "ax"));
        Assert.True(_world.Store.Auth.HasUnintendedRights("role"));
    }

    [Fact]
    public void Repeating_the_grant_through_this_release_removes_the_kept_right()
    {
        Must(_world, Grant(Kind.Read, "b"));

        PermissionPlan.ForGrant(RoleOf(_world), Grant(Kind.Read, "b").AuthRoleGrantPermission)
            .ForEach(step => Must(_world, step));

        Assert.Equal(KvError.PermissionDenied, _world.Put("ax", userName: "u"));
        Assert.Equal([PermissionOf(Kind.Readwrite, ""), PermissionOf(Kind.Read, "b")], RoleOf(_world).KeyPermission);
        Assert.False(_world.Store.Auth.HasUnintendedRights("role"));
    }

    /// <summary>After each planned entry, both rules give the same rights. Those are at least the rights that the role
    /// has both before and after the grant, and at most those that it has at either time.</summary>
    [Theory]
    [Seeds(20)]
    public void A_planned_grant_gives_the_granted_rights_under_both_rules_and_interrupts_none(int seed)
    {
        var random = new Random(seed);
        using ApplyHarness earlier = Start();
        for (int round = 0; round < 30; round++)
        {
            InternalRaftRequest grant = Grant((Kind)random.Next(3), Ends[random.Next(Ends.Length)]);
            Role expected = RolePermissions.Replace(RoleOf(_world), grant.AuthRoleGrantPermission.Perm);
            List<HashSet<string>> seen = [RightsOf(_world)];
            foreach (InternalRaftRequest step in PermissionPlan.ForGrant(RoleOf(_world), grant.AuthRoleGrantPermission))
            {
                Must(_world, step);
                Must(earlier, step, EntryRules.Release10);
                Assert.Equal(StateOf(earlier), StateOf(_world));
                seen.Add(RightsOf(_world));
            }

            Assert.Equal(RolePermissions.RightsByRange(expected), RolePermissions.RightsByRange(RoleOf(_world)));
            Assert.All(seen, rights => Assert.Superset(seen[0].Intersect(seen[^1]).ToHashSet(), rights));
            Assert.All(seen, rights => Assert.Subset(seen[0].Union(seen[^1]).ToHashSet(), rights));
        }
    }

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    [InlineData(4)]
    [InlineData(5)]
    public void Repeating_an_interrupted_grant_removes_its_bridge(int doneCount)
    {
        AuthRoleGrantPermissionRequest grant = Grant(Kind.Read, "b").AuthRoleGrantPermission;
        PermissionPlan.ForGrant(RoleOf(_world), grant)[..doneCount].ForEach(step => Must(_world, step));

        PermissionPlan.ForGrant(RoleOf(_world), grant).ForEach(step => Must(_world, step));

        Assert.Equal([PermissionOf(Kind.Readwrite, ""), grant.Perm], RoleOf(_world).KeyPermission);
    }

    [Fact]
    public void The_state_of_a_member_shows_the_type_of_a_permission_only_in_the_hash_of_the_rights()
    {
        using ApplyHarness other = Start();

        Must(_world, Grant(Kind.Read, ""));
        Must(other, Grant(Kind.Write, ""));

        Assert.Equal(StateOf(other).Hash, StateOf(_world).Hash);
        Assert.NotEqual(StateOf(other).RightsHash, StateOf(_world).RightsHash);
    }

    internal static StateHash StateOf(ApplyHarness world)
    {
        using var folder = new TempDirectory();
        var marks = new MemberMarks(new RealDisk(), new MemberFiles(folder.Path));
        return new AppliedStates(world.Store).Report(marks).Hashes[^1];
    }

    private static ApplyHarness Start()
    {
        var world = new ApplyHarness();
        foreach ((string user, string role) in (ReadOnlySpan<(string, string)>)[("root", "root"), ("u", "role")])
        {
            Must(world, new() { AuthRoleAdd = new() { Name = role } });
            Must(world, new() { AuthUserAdd = new() { Name = user } });
            Must(world, new() { AuthUserGrantRole = new() { User = user, Role = role } });
        }

        Must(world, Grant(Kind.Readwrite, ""));
        Must(world, Grant(Kind.Readwrite, "b"));
        Must(world, new() { AuthEnable = new() });
        return world;
    }

    private static void Must(ApplyHarness world, InternalRaftRequest request, EntryRules rules = EntryRules.Etcd)
    {
        request.Header = new RequestHeader { Username = "root" };
        Assert.Equal(KvError.None, world.ApplyEntry(request.ToByteArray(), new Reply(), rules));
    }

    private static Role RoleOf(ApplyHarness world)
    {
        Assert.True(world.Store.Auth.TryGetRole("role", out Role? role));
        return role;
    }

    private static KvError CheckCall(ApplyHarness world, bool isWrite, string key) =>
        world.Store.Auth.CheckRange(new Caller("u", world.Store.Auth.Revision), isWrite, key.Bytes().Span, default);

    private static HashSet<string> RightsOf(ApplyHarness world) =>
    [
        .. Probes.Where(key => CheckCall(world, isWrite: false, key) == KvError.None).Select(key => $"read {key}"),
        .. Probes.Where(key => CheckCall(world, isWrite: true, key) == KvError.None).Select(key => $"write {key}"),
    ];

    private static Permission PermissionOf(Kind kind, string end) =>
        new() { PermType = kind, Key = "a".Bytes(), RangeEnd = end.Bytes() };

    private static InternalRaftRequest Grant(Kind kind, string end) =>
        new() { AuthRoleGrantPermission = new() { Name = "role", Perm = PermissionOf(kind, end) } };
}
