using Authpb;
using Etcdserverpb;
using Google.Protobuf;
using Kv.Node.Tests.Store;
using Kv.Store;
using Kind = Authpb.Permission.Types.Type;

namespace Kv.Node.Tests.Apply;

/// <summary>Tests permissions with auth enabled. User "u" can read ["r", "s"), write ["w", "x"), and do both in ["b",
/// "c").</summary>
public sealed class PermissionTests : IDisposable
{
    private const long OwnLease = 11;
    private const long ForeignLease = 12;

    private readonly ApplyHarness _world = new();

    public PermissionTests()
    {
        AddUser("root", "root");
        AddRole("role", (Kind.Read, "r", "s"), (Kind.Write, "w", "x"), (Kind.Readwrite, "b", "c"));
        AddUser("u", "role");
        AddUser("nobody");
        Must(new() { LeaseGrant = new() { ID = OwnLease, TTL = 100 } });
        Must(new() { LeaseGrant = new() { ID = ForeignLease, TTL = 100 } });
        foreach (string key in (string[])["r", "w", "b", "z"])
            Assert.Equal(KvError.None, _world.Put(key));
        Assert.Equal(KvError.None, _world.Put("w1", lease: OwnLease));
        Assert.Equal(KvError.None, _world.Put("z1", lease: ForeignLease));
        Must(new() { AuthEnable = new() });
    }

    public static TheoryData<string, InternalRaftRequest, bool> Requests => new()
    {
        { "write what may be written", Put("w"), true },
        { "write what may be read", Put("r"), false },
        { "write what may be both", Put("b"), true },
        { "write at the end of the range", Put("x"), false },
        { "write with the value before", Put("w", put => put.PrevKv = true), false },
        { "write with the value before where it may be read", Put("b", put => put.PrevKv = true), true },
        { "hang on a lease whose keys may be written", Put("w", put => put.Lease = OwnLease), true },
        { "hang on a lease with other keys", Put("w", put => put.Lease = ForeignLease), false },
        { "delete", new() { DeleteRange = Some.Delete("w") }, true },
        { "delete all of the range", new() { DeleteRange = Some.Delete("w", "x") }, true },
        { "delete beyond", new() { DeleteRange = Some.Delete("w", "y") }, false },
        { "delete what may be read", new() { DeleteRange = Some.Delete("r") }, false },
        { "delete with the values before", new() { DeleteRange = Previous(Some.Delete("w")) }, false },
        { "delete with the values before where they may be read",
            new() { DeleteRange = Previous(Some.Delete("b", "c")) }, true },
        { "txn of what may be", Txn([], ["+w", "=r", "-b"], []), true },
        { "txn that compares", Txn(["r"], ["+w"], []), true },
        { "txn that compares what may not be read", Txn(["w"], [], []), false },
        { "txn that puts what may not be written", Txn([], ["+r"], []), false },
        { "txn that reads what may not be read", Txn([], ["=w"], []), false },
        { "txn that deletes what may not be written", Txn([], ["-r"], []), false },
        { "txn that would, were it not for a comparison", Txn([], [], ["+r"]), false },
        { "txn within a txn that may not", Txn([], ["(+w|+r)"], []), false },
        { "txn within a txn that may", Txn([], ["(+w|=b)"], []), true },
        { "revoke a lease whose keys may be written", new() { LeaseRevoke = new() { ID = OwnLease } }, true },
        { "revoke a lease with other keys", new() { LeaseRevoke = new() { ID = ForeignLease } }, false },
        { "grant a lease", new() { LeaseGrant = new() { ID = 20, TTL = 10 } }, true },
        { "compact, which is root's where it is called, and not looked at again",
            new() { Compaction = new() { Revision = 3 } }, true },
        { "add a user", new() { AuthUserAdd = new() { Name = "v" } }, false },
        { "add a role", new() { AuthRoleAdd = new() { Name = "v" } }, false },
        { "turn auth off", new() { AuthDisable = new() }, false },
    };

    public void Dispose() => _world.Dispose();

    /// <summary>etcd refuses the first transaction, and may refuse the second. An earlier release acknowledges both.
    /// </summary>
    [Theory]
    [InlineData("x", "x")]
    [InlineData("w", "a")]
    public void A_transaction_with_an_empty_range_can_be_refused_before_the_log_but_not_after_it(string key, string end)
    {
        TxnRequest txn = Some.Txn([Some.Op(Some.Delete(key, end)), Some.Op(Some.Put("b"))]);
        var caller = new Caller("u", _world.Store.Auth.Revision);

        KvError early = PermissionChecks.CheckProposal(_world.Store, caller, LoggedRequest.TxnField, txn.ToByteArray());

        Assert.Equal(KvError.PermissionDenied, early);
        Assert.Equal(KvError.None, _world.Apply(new() { Txn = txn }, "u"));
    }

    [Theory]
    [MemberData(nameof(Requests))]
    public void A_user_may_do_what_the_roles_say(string what, InternalRaftRequest request, bool may)
    {
        KvError error = _world.Apply(request.Clone(), "u");
        Assert.True(error == (may ? KvError.None : KvError.PermissionDenied), $"{what}: {error}");
    }

    [Theory]
    [MemberData(nameof(Requests))]
    public void Root_has_every_permission(string what, InternalRaftRequest request, bool _)
    {
        KvError error = _world.Apply(request.Clone(), "root");
        Assert.True(error == KvError.None, $"{what}: {error}");
    }

    /// <summary>Apply-time checks must match etcd's exactly, or a mixed cluster would diverge. Lease grants and
    /// compactions are checked by the gRPC handler instead.</summary>
    [Theory]
    [MemberData(nameof(Requests))]
    public void Anonymous_requests_cannot_change_keys_or_users(string what, InternalRaftRequest request, bool _)
    {
        KvError error = _world.Apply(request.Clone());
        bool isPassed = request.LeaseGrant is not null || request.Compaction is not null;
        Assert.True(error == (isPassed ? KvError.None : KvError.UserEmpty), $"{what}: {error}");
    }

    [Fact]
    public void Internal_member_requests_need_no_user()
    {
        Must(new() { Alarm = new() { Action = AlarmRequest.Types.AlarmAction.Get } });
        Must(new() { ClusterVersionSet = new() { Ver = "3.6.0" } });
        Must(new() { ClusterMemberAttrSet = new() { MemberID = 1, MemberAttributes = new() } });
        Must(new() { LeaseCheckpoint = new() });
        Must(new() { DowngradeInfoSet = new() });
    }

    [Fact]
    public void A_user_without_roles_is_denied()
    {
        Assert.Equal(KvError.PermissionDenied, _world.Put("w", userName: "nobody"));
        Assert.Equal(KvError.PermissionDenied, _world.Put("w", userName: "gone"));
    }

    /// <summary>A request that was authorized before an auth change is checked again when it is applied.</summary>
    [Fact]
    public void A_request_from_before_a_change_of_auth_is_refused()
    {
        ulong before = _world.Store.Auth.Revision;
        var put = new InternalRaftRequest { Put = Some.Put("w") };
        Assert.Equal(KvError.None, _world.Apply(put.Clone(), "u", before));
        Must(new() { AuthRoleAdd = new() { Name = "another" } }, "root");
        Assert.Equal(before + 1, _world.Store.Auth.Revision);
        Assert.Equal(KvError.AuthOldRevision, _world.Apply(put.Clone(), "u", before));
        Assert.Equal(KvError.None, _world.Apply(put.Clone(), "u", before + 1));
        Assert.Equal(KvError.AuthOldRevision, _world.Apply(put.Clone(), "root", before));
    }

    /// <summary>As in etcd 3.5 and 3.7, a stale auth revision does not prevent root's user changes, lease grants or
    /// root's lease revocations. Members that disagreed on this would diverge.</summary>
    [Fact]
    public void Admin_and_lease_requests_by_root_ignore_a_stale_auth_revision()
    {
        ulong before = _world.Store.Auth.Revision;
        Must(new() { AuthRoleAdd = new() { Name = "another" } }, "root");
        InternalRaftRequest[] requests =
        [
            new() { AuthUserAdd = new() { Name = "v", HashedPassword = "aGFzaA==" } },
            new() { LeaseGrant = new() { ID = 30, TTL = 10 } },
            new() { LeaseRevoke = new() { ID = ForeignLease } },
            new() { Compaction = new() { Revision = 2 } },
        ];
        foreach (InternalRaftRequest request in requests)
            Assert.Equal(KvError.None, _world.Apply(request, "root", before));
        var revoke = new InternalRaftRequest { LeaseRevoke = new() { ID = OwnLease } };
        Assert.Equal(KvError.AuthOldRevision, _world.Apply(revoke, "u", before));
    }

    /// <summary>The random prefix is what makes a token secret. A member that uses JWT proposes an empty prefix, which
    /// must not become a token.</summary>
    [Fact]
    public void An_empty_simple_token_is_not_registered()
    {
        Must(new() { Authenticate = new() { Name = "u" } });
        Assert.Empty(_world.Tokens.UserOf);
    }

    [Fact]
    public void Authenticate_issues_a_token_with_the_index_of_the_previous_entry()
    {
        var request = new InternalRaftRequest { Authenticate = new() { Name = "u", SimpleToken = "prefix" } };
        Must(request);
        string token = Assert.IsType<AuthenticateResponse>(_world.Answer).Token;
        Assert.Equal($"prefix.{_world.Index - 1}", token); // as in etcd 3.5 and later
        Assert.Equal("u", _world.Tokens.UserOf[token]);
        request.Authenticate.Name = "gone";
        Assert.Equal(KvError.AuthFailed, _world.Apply(request));
    }

    [Fact]
    public void Tokens_are_revoked_by_a_password_change_user_deletion_or_auth_disable()
    {
        foreach (string name in (string[])["root", "u", "nobody"])
            Must(new() { Authenticate = new() { Name = name, SimpleToken = name } });

        Assert.Equal(KvError.UserNotFound, _world.Apply(
            new() { AuthUserChangePassword = new() { Name = "gone", HashedPassword = "aGFzaA==" } }, "root"));
        Assert.Equal(3, _world.Tokens.UserOf.Count);
        Must(new() { AuthUserChangePassword = new() { Name = "u", HashedPassword = "aGFzaA==" } }, "root");
        Assert.Equal(["nobody", "root"], _world.Tokens.UserOf.Values.Order());
        Must(new() { AuthUserDelete = new() { Name = "nobody" } }, "root");
        Assert.Equal(["root"], _world.Tokens.UserOf.Values);
        Assert.Equal(KvError.InvalidAuthManagement, _world.Apply(
            new() { AuthUserDelete = new() { Name = "root" } }, "root"));
        Assert.Equal(["root"], _world.Tokens.UserOf.Values);

        Must(new() { AuthDisable = new() }, "root");
        Assert.Empty(_world.Tokens.UserOf);
        Assert.Equal(KvError.AuthNotEnabled, _world.Apply(new() { Authenticate = new() { Name = "u" } }));
        Assert.Equal(KvError.None, _world.Put("z")); // anonymous writes work again
    }

    private static InternalRaftRequest Put(string key, Action<PutRequest>? change = null)
    {
        PutRequest put = Some.Put(key);
        change?.Invoke(put);
        return new() { Put = put };
    }

    private static DeleteRangeRequest Previous(DeleteRangeRequest request)
    {
        request.PrevKv = true;
        return request;
    }

    private static InternalRaftRequest Txn(string[] compared, string[] success, string[] failure)
    {
        var txn = new TxnRequest { Success = { Some.Ops(success) }, Failure = { Some.Ops(failure) } };
        foreach (string key in compared)
            txn.Compare.Add(new Compare { Key = key.Bytes(), Target = Compare.Types.CompareTarget.Version });
        return new() { Txn = txn };
    }

    private void AddUser(string name, params string[] roles)
    {
        Must(new() { AuthUserAdd = new() { Name = name, HashedPassword = "aGFzaA==" } });
        foreach (string role in roles)
            Must(new() { AuthUserGrantRole = new() { User = name, Role = role } });
    }

    private void AddRole(string name, params (Kind Kind, string Key, string End)[] permissions)
    {
        Must(new() { AuthRoleAdd = new() { Name = name } });
        foreach ((Kind kind, string key, string end) in permissions)
        {
            var permission = new Permission { PermType = kind, Key = key.Bytes(), RangeEnd = end.Bytes() };
            Must(new() { AuthRoleGrantPermission = new() { Name = name, Perm = permission } });
        }
    }

    private void Must(InternalRaftRequest request, string userName = "") =>
        Assert.Equal(KvError.None, _world.Apply(request, userName));
}
