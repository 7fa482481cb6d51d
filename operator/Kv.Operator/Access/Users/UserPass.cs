using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>One pass over the KvUsers of a cluster. It checks the users that may have changed, and a few others in
/// rotation, to notice Secrets that were deleted or are due for renewal. If nothing has changed, it writes
/// nothing.</summary>
internal sealed class UserPass(
    IKubernetesClient client,
    ClusterLayout layout,
    AuthStoreClient store,
    AuthMemory memory,
    UserStatus statuses,
    TimeProvider clock)
{
    private const int ChangedMax = 200;
    private const int RecheckedMax = 10;
    private const int ParallelMax = 16;

    private static readonly TimeSpan RecheckAfter = TimeSpan.FromSeconds(30);

    public required UserIssuer Issuer { get; init; }

    public required bool IsEnabled { get; init; }

    /// <summary>The etcd user names that the cluster itself uses, which no KvUser may take.</summary>
    public required HashSet<string> Reserved { get; init; }

    public required Enforcement Enforcement { get; init; }

    /// <summary>The pass that has just revoked the certificates of deleted users.</summary>
    public required RevocationPass Revocations { get; init; }

    /// <summary>Deletes the operator's etcd users that no KvUser asks for, and then checks the KvUsers. The work of one
    /// call is limited.</summary>
    /// <returns>False if users are left to check or to delete in the next pass.</returns>
    public async Task<bool> RunAsync(IReadOnlyList<V1KvUser> users, CancellationToken cancellationToken)
    {
        var holders = EtcdUser.HoldersOf(users).ToDictionary(EtcdUser.NameOf, user => user.Name());
        string clusterInput = $"{layout.Cluster.Generation()} {Enforcement} {Issuer.Fingerprint()} {Revocations.Gap}";
        string InputOf(V1KvUser user) =>
            $"{UserSecret.WishOf(user)} {holders[EtcdUser.NameOf(user)]} {Revocations.MustWait(user)} {clusterInput}";
        memory.KeepOnly(users.Select(user => user.Uid()));

        ILookup<bool, V1KvUser> byChange = users.ToLookup(user => memory.Of(user)?.Input != InputOf(user));
        IEnumerable<V1KvUser> changed = byChange[true];
        IEnumerable<V1KvUser> dueForRecheck = byChange[false]
            .Where(user => clock.GetUtcNow() - memory.Of(user)!.At >= RecheckAfter)
            .OrderBy(user => memory.Of(user)!.At);
        V1KvUser[] due = [.. changed.Take(ChangedMax), .. dueForRecheck.Take(RecheckedMax)];

        // If the wanted names are the same as at the last cleanup, there is nothing to delete.
        if (due.Length == 0 && memory.Swept?.SetEquals(holders.Keys) == true)
            return true;

        var found = new AuthListing(IsEnabled, await store.UsersAsync(), await store.RolesAsync());
        bool areOrphansGone = await RemoveOrphansAsync(found, holders.Keys, cancellationToken);
        memory.Swept = areOrphansGone ? [.. holders.Keys] : null;
        int parallel = store.AllowsParallelCalls ? ParallelMax : 1;
        await Parallel.ForEachAsync(
            due,
            new ParallelOptions { MaxDegreeOfParallelism = parallel, CancellationToken = cancellationToken },
            async (user, token) => await CheckAsync(
                KubernetesJson.Clone(user), holders[EtcdUser.NameOf(user)], InputOf(user), found, token));
        return areOrphansGone && users.All(user => memory.Of(user)?.Input == InputOf(user));
    }

    /// <summary>Removes the etcd users that the operator created and that no KvUser asks for. The informer's cache may
    /// be stale or empty, so the KvUsers are listed from the API server first.</summary>
    /// <param name="found">The users and roles that etcd had at the start of the pass.</param>
    /// <param name="wanted">The etcd user names that the cached KvUsers ask for.</param>
    /// <returns>False if there were too many such users for one pass.</returns>
    private async Task<bool> RemoveOrphansAsync(
        AuthListing found, IEnumerable<string> wanted, CancellationToken cancellationToken)
    {
        string[] orphans = [.. EtcdUser.OwnedIn(found.Roles).Except(wanted).Except(Reserved)];
        if (orphans.Length == 0)
            return true;
        IEnumerable<string> live = (await client.ListAsync<V1KvUser>(layout.Namespace, null, cancellationToken))
            .Where(user => user.Spec.Cluster == layout.Name && user.DeletionTimestamp() is null)
            .Select(EtcdUser.NameOf);
        foreach (string name in orphans.Except(live).Take(ChangedMax))
            await EtcdUser.RemoveAsync(store, found, name);
        return orphans.Length <= ChangedMax;
    }

    /// <summary>Sets up one KvUser or reports its problem, and remembers the check, so that later passes can skip the
    /// KvUser while it is unchanged.</summary>
    /// <param name="holder">The name of the KvUser that is entitled to the etcd user name.</param>
    /// <param name="input">See <see cref="CheckedUser.Input"/>.</param>
    /// <param name="found">The users and roles that etcd had at the start of the pass.</param>
    private async Task CheckAsync(
        V1KvUser user, string holder, string input, AuthListing found, CancellationToken cancellationToken)
    {
        // Each user gets its own listing, in which it notes the deletion of its etcd user.
        string name = EtcdUser.NameOf(user);
        found = found with { Users = found.Users.Contains(name) ? [name] : [] };
        try
        {
            string? password = await KeepOrReportAsync(user, holder, input, found, cancellationToken);
            memory.Note(user, new CheckedUser(input, password, clock.GetUtcNow()));
        }
        catch (KubernetesException exception)
            when (exception.IsConflict || exception.IsAlreadyExists || exception.IsNotFound)
        {
            // An object has changed since it was read. The user is not noted as checked, so the next pass tries again
            // with the current objects.
        }
    }

    /// <summary>Sets up one KvUser, or writes the problem to its status.</summary>
    /// <param name="holder">The name of the KvUser that is entitled to the etcd user name.</param>
    /// <param name="found">The users and roles that etcd had at the start of the pass.</param>
    /// <returns>The password that the etcd user has; empty if it has none, null if the user is not ready.</returns>
    private async Task<string?> KeepOrReportAsync(
        V1KvUser user, string holder, string input, AuthListing found, CancellationToken cancellationToken)
    {
        try
        {
            return await KeepAsync(user, holder, input, found, cancellationToken);
        }
        catch (UserProblemException exception)
        {
            await statuses.WriteAsync(user, exception.Reason, exception.Message, add: null, cancellationToken);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            string message = UserStatus.DescribeRefusal(exception);
            await statuses.WriteAsync(user, "NotAllowed", message, add: null, cancellationToken);
        }

        // The permissions of an existing etcd user are still updated, because a problem with the Secret must not keep
        // them from being reduced.
        string name = EtcdUser.NameOf(user);
        bool mayUseName = holder == user.Name() && !Reserved.Contains(name);
        if (mayUseName && WasCreatedByOperator(user, found) && found.Users.Contains(name))
            await EtcdUser.KeepAsync(store, found, user, password: null);

        return null;
    }

    /// <summary>Writes a KvUser's Secret, then its etcd user, and then its status. Returns the user's password, which
    /// is empty if the user has none.</summary>
    /// <param name="holder">The name of the KvUser that is entitled to the etcd user name.</param>
    /// <param name="found">The users and roles that etcd had at the start of the pass.</param>
    private async Task<string> KeepAsync(
        V1KvUser user, string holder, string input, AuthListing found, CancellationToken cancellationToken)
    {
        string name = EtcdUser.NameOf(user);
        EtcdUser.RequireFreeName(user, holder, Reserved, layout);
        if (found.Users.Contains(name) && !WasCreatedByOperator(user, found))
            throw EtcdUser.NameTaken(name, "exists, and the operator did not create it");

        var secret = new UserSecret(client, layout, user, Revocations.Secret);
        await secret.LoadAsync(cancellationToken);
        Entitlement entitlement = await AdmitAsync(user, secret, found, cancellationToken);
        (string? password, bool isRenewed, bool hadPassword, DateTimeOffset issuedAt) = await secret.KeepAsync(
            Issuer, entitlement == Entitlement.Tolerated, clock.GetUtcNow(), cancellationToken);

        // Deleting the etcd user revokes the password of a user that no longer has one. The user is added again below.
        bool losesPassword = hadPassword && password is null;
        if (losesPassword && found.Users.Remove(name))
            await store.DeleteUserAsync(name);

        // A restore gives the cluster a new ID, and may have brought back a password that the user had earlier. A new
        // password has no effect on a user that was created without one.
        bool isRestored = user.Status.ClusterId is { } id && id != layout.Cluster.Status.ClusterId;
        if (isRestored && password is null && found.Users.Contains(name))
            await store.SetPasswordAsync(name, GeneratedLogins.NewPassword());

        CheckedUser? lastCheck = memory.Of(user);
        bool isUpToDate = lastCheck is not null && lastCheck.Input == input && lastCheck.Password == (password ?? "");
        if (!isUpToDate || !found.Users.Contains(name))
            await EtcdUser.KeepAsync(store, found, user, password, isRenewed);
        if (losesPassword)
            await secret.ForgetPasswordAsync(cancellationToken);

        string phase = UserStatus.Ready;
        string message = $"The credentials are in the Secret {UserSecret.NameOf(user)}.";
        if (entitlement == Entitlement.Tolerated)
        {
            UserProblemException problem = PermissionGate.Explain(entitlement, Enforcement, layout);
            (phase, message) = (problem.Reason, problem.Message);
        }

        await statuses.WriteAsync(
            user,
            phase,
            $"{message} {Revocations.Gap}".TrimEnd(),
            status => (status.Username, status.ClusterId, status.IssuedAt) =
                (name, layout.Cluster.Status.ClusterId, issuedAt.UtcDateTime),
            cancellationToken);
        return password ?? "";
    }

    /// <summary>Ends the credentials that must no longer work for a KvUser, and decides whether it gets any.</summary>
    /// <exception cref="UserProblemException">The KvUser gets no credentials, or not yet.</exception>
    private async Task<Entitlement> AdmitAsync(
        V1KvUser user, UserSecret secret, AuthListing found, CancellationToken cancellationToken)
    {
        Entitlement entitlement =
            PermissionGate.Decide(user, Enforcement, secret.AdmitsClient, Revocations.Secret.Register);
        if (entitlement == Entitlement.Withdrawal)
        {
            await Revocations.RevokeAsync(user, cancellationToken);
            await secret.DeleteAsync(cancellationToken);
        }

        // Without the Secret, nothing shows whether the etcd user has a password, and the etcd user may even be that of
        // a deleted KvUser.
        string name = EtcdUser.NameOf(user);
        if (!secret.HasCredentials && found.Users.Remove(name))
            await store.DeleteUserAsync(name);

        if (entitlement is Entitlement.Nothing or Entitlement.Withdrawal)
            throw PermissionGate.Explain(entitlement, Enforcement, layout);
        if (!secret.HasCredentials && Revocations.MustWait(user))
        {
            throw new UserProblemException(
                UserStatus.Pending, $"The members are loading the revocation of an earlier certificate of {name}.");
        }

        return entitlement;
    }

    /// <summary>Whether the operator has created the KvUser's etcd user. The role that the operator creates for each
    /// user normally shows this. If a client has deleted that role, the KvUser's status still shows it.</summary>
    private bool WasCreatedByOperator(V1KvUser user, AuthListing found) =>
        found.Roles.Contains(EtcdUser.RoleOf(EtcdUser.NameOf(user))) ||
        (user.Status.Username is not null && user.Status.ClusterId == layout.Cluster.Status.ClusterId);
}
