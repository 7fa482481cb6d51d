using Authpb;
using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Interop.Tests.Differential;

/// <summary>Generates logins, and requests about users, roles and permissions. They never lock out root.</summary>
internal sealed class AuthRequests(Random random, GuardedKeys keys)
{
    public const string Root = "root";
    public const string Password = "first";

    public static readonly string[] UserNames = ["ann", "bob", "eve"];

    // The last two names sort differently in UTF-8 and UTF-16.
    public static readonly string[] RoleNames = ["large", "small", "\uff21", "\U0001f600"];

    private static readonly string[] OddHashes = ["aGFzaA==", "aGFzaB==", "aGFz\naA=="];
    private static readonly string[] InvalidHashes = ["aGFz aA==", "aGFzaA", "!"];

    public VerdictStep Next()
    {
        string caller = random.OneIn(12) ? random.Pick(UserNames) : Root;
        return random.Next(100) switch
        {
            < 60 => new VerdictStep(caller, NextRoleChange()),
            < 87 => new VerdictStep(caller, NextUserChange()),
            < 88 => new VerdictStep(caller, NextHashChange(InvalidHashes)) { IsForKvNodeOnly = true },
            < 99 => new VerdictStep(caller, NextRead()),
            _ => new VerdictStep(Root, NextFatalRequest()) { IsForKvNodeOnly = true },
        };
    }

    public VerdictStep NextLogin() =>
        new("", new AuthenticateRequest { Name = NextUser(), Password = random.OneIn(6) ? "second" : Password });

    /// <summary>Replaces a user who may no longer be able to log in.</summary>
    public VerdictStep[] Renew(string user) =>
    [
        new(Root, new AuthUserDeleteRequest { Name = user }),
        new(Root, new AuthUserAddRequest { Name = user, Password = Password }),
        new(Root, new AuthUserGrantRoleRequest { User = user, Role = random.Pick(RoleNames) }),
        new("", new AuthenticateRequest { Name = user, Password = Password }),
    ];

    // One role is seldom deleted, so it passes through the sizes at which etcd's sort changes its method.
    private IMessage NextRoleChange()
    {
        string role = random.OneIn(2) ? RoleNames[0] : NextRole();
        (ByteString key, ByteString end) = keys.NextRange();
        var permission = new Permission
        {
            PermType = (Permission.Types.Type)(random.OneIn(30) ? random.Pick(-1, 3) : random.Pick(0, 1, 2, 2)),
            Key = random.OneIn(50) ? ByteString.Empty : key,
            RangeEnd = end,
        };
        return random.Next(100) switch
        {
            < 60 => new AuthRoleGrantPermissionRequest { Name = role, Perm = random.OneIn(50) ? null : permission },
            < 90 => new AuthRoleRevokePermissionRequest { Role = role, Key = permission.Key, RangeEnd = end },
            < 97 => new AuthRoleAddRequest { Name = role },
            _ => new AuthRoleDeleteRequest { Role = random.OneIn(10) ? role : random.Pick(RoleNames.AsSpan(1)) },
        };
    }

    private IMessage NextUserChange() => random.Next(100) switch
    {
        < 20 => new AuthUserAddRequest
        {
            Name = NextUser(),
            Password = Password,
            Options = random.OneIn(2) ? null : new UserAddOptions { NoPassword = random.OneIn(2) },
        },
        < 25 => new AuthUserDeleteRequest { Name = NextUser() },
        < 35 => new AuthUserChangePasswordRequest { Name = NextUser(), Password = Password },
        < 45 => NextHashChange(OddHashes),
        < 80 => new AuthUserGrantRoleRequest { User = NextUser(), Role = random.OneIn(40) ? Root : NextRole() },
        < 98 => new AuthUserRevokeRoleRequest { Name = NextUser(), Role = random.OneIn(3) ? Root : NextRole() },
        98 => new AuthUserDeleteRequest { Name = Root },
        _ => new AuthUserRevokeRoleRequest { Name = Root, Role = Root },
    };

    private AuthUserChangePasswordRequest NextHashChange(string[] hashes) =>
        new() { Name = NextUser(), HashedPassword = random.Pick(hashes) };

    private IMessage NextRead() => random.Next(4) switch
    {
        0 => new AuthUserGetRequest { Name = NextUser() },
        1 => new AuthRoleGetRequest { Role = NextRole() },
        2 => new AuthUserListRequest(),
        _ => new AuthRoleListRequest(),
    };

    // Each of these would end an etcd member that applied it.
    private IMessage NextFatalRequest() => random.Next(3) switch
    {
        0 => new AuthUserAddRequest { Name = new string('n', 40_000), Password = Password },
        1 => new AuthRoleAddRequest { Name = new string('n', 40_000) },
        _ => new AlarmRequest { Action = AlarmRequest.Types.AlarmAction.Activate, Alarm = (AlarmType)7 },
    };

    private string NextUser() => random.OneIn(15) ? random.Pick("", "nobody") : random.Pick(UserNames);

    private string NextRole() => random.OneIn(15) ? "" : random.Pick(RoleNames);
}
