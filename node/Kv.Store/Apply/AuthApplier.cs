using System.Globalization;
using Authpb;
using Etcdserverpb;
using Google.Protobuf;

namespace Kv.Store;

/// <summary>Applies the requests that change users, roles and tokens.</summary>
internal sealed class AuthApplier(AuthStore auth, ITokens tokens)
{
    /// <summary>Returns false if the request is not an auth change.</summary>
    public bool TryApply(
        in GlobalEntryId place, InternalRaftRequest request, EntryRules rules, out KvError error, out IMessage? answer)
    {
        answer = null;
        error = KvError.None;
        if (request.Authenticate is { } authenticate)
            error = Authenticate(place.Index, authenticate, out answer);
        else if (request.AuthEnable is not null)
            error = auth.Enable();
        else if (request.AuthDisable is not null)
            Disable();
        else
            return TryApplyUser(place, request, ref error) || TryApplyRole(request, rules, ref error);
        return true;
    }

    private bool TryApplyUser(in GlobalEntryId place, InternalRaftRequest request, ref KvError error)
    {
        if (request.AuthUserAdd is { } add)
            error = AddUser(place, add);
        else if (request.AuthUserDelete is { } delete)
            error = auth.DeleteUser(delete.Name, tokens);
        else if (request.AuthUserChangePassword is { } change)
            error = ChangePassword(place, change);
        else if (request.AuthUserGrantRole is { } grant)
            error = auth.GrantRole(grant.User, grant.Role);
        else if (request.AuthUserRevokeRole is { } revoke)
            error = auth.RevokeRole(revoke.Name, revoke.Role);
        else
            return false;
        return true;
    }

    private bool TryApplyRole(InternalRaftRequest request, EntryRules rules, ref KvError error)
    {
        if (request.AuthRoleAdd is { } add)
            error = auth.AddRole(add.Name);
        else if (request.AuthRoleDelete is { } delete)
            error = auth.DeleteRole(delete.Role);
        else if (request.AuthRoleGrantPermission is { } grant)
            error = auth.GrantPermission(grant.Name, grant.Perm, rules);
        else if (request.AuthRoleRevokePermission is { } revoke)
            error = auth.RevokePermission(revoke.Role, revoke.Key, revoke.RangeEnd);
        else
            return false;
        return true;
    }

    // For a user without a password, ignore the password fields, which a client may have set anyway.
    private KvError AddUser(in GlobalEntryId place, AuthUserAddRequest request)
    {
        if (request.Options is { NoPassword: true })
            return auth.AddUser(request.Name, passwordHash: default, request.Options);
        return LoggedPassword.TryGetHash(request.HashedPassword, request.Password, place, out byte[] hash)
            ? auth.AddUser(request.Name, hash, request.Options)
            : KvError.PasswordGivenForNoPasswordUser;
    }

    // Unlike etcd, this refuses an invalid hash even for a user without a password. The verdict changes the auth
    // revision, so it must stay the one that earlier releases have given to the entries in their logs.
    private KvError ChangePassword(in GlobalEntryId place, AuthUserChangePasswordRequest request)
    {
        if (!auth.TryGetUser(request.Name, out User? user))
            return KvError.UserNotFound;
        return LoggedPassword.TryGetHash(request.HashedPassword, request.Password, place, out byte[] hash)
            ? auth.ChangePassword(request.Name, user.Options is { NoPassword: true } ? default : hash, tokens)
            : KvError.PasswordGivenForNoPasswordUser;
    }

    private KvError Authenticate(ulong index, InternalAuthenticateRequest request, out IMessage? answer)
    {
        answer = null;
        if (!auth.IsEnabled)
            return KvError.AuthNotEnabled;
        if (!auth.TryGetUser(request.Name, out User? user) || user.Options is { NoPassword: true })
            return KvError.AuthFailed;

        // A member that uses JWTs logs no simple token. A token without the random part would be guessable, so create
        // none.
        if (request.SimpleToken.Length == 0)
            return KvError.None;

        // etcd 3.5 and later use the previous entry's index, and the token must be the same on all members.
        string token = string.Create(CultureInfo.InvariantCulture, $"{request.SimpleToken}.{index - 1}");
        tokens.Add(token, request.Name);
        answer = new AuthenticateResponse { Token = token };
        return KvError.None;
    }

    private void Disable()
    {
        auth.Disable();
        tokens.DropAll();
    }
}
