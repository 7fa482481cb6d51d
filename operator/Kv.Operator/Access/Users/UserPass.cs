using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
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
    private const int RestingMax = 10;
    private const int ParallelMax = 16;

    private static readonly TimeSpan RestFor = TimeSpan.FromSeconds(30);

    public required UserIssuer Issuer { get; init; }

    public required bool IsEnabled { get; init; }

    /// <summary>Names that the cluster's own users have.</summary>
    public required HashSet<string> Reserved { get; init; }

    /// <summary>Whether authentication is on, or will be at the end of this pass.</summary>
    private bool IsEnforced => layout.Spec.Auth?.Enabled ?? IsEnabled;

    /// <returns>False if users are left for the next pass.</returns>
    public async Task<bool> RunAsync(IReadOnlyList<V1KvUser> users, CancellationToken cancellationToken)
    {
        var holders = EtcdUser.HoldersOf(users).ToDictionary(EtcdUser.NameOf, user => user.Name());
        string common = $"{layout.Cluster.Generation()} {IsEnforced} {Issuer.Fingerprint()}";
        string InputOf(V1KvUser user) => $"{UserSecret.WishOf(user)} {holders[EtcdUser.NameOf(user)]} {common}";
        memory.KeepOnly(users.Select(user => user.Uid()));
        ILookup<bool, V1KvUser> byChange = users.ToLookup(user => memory.Of(user)?.Input != InputOf(user));
        V1KvUser[] due =
        [
            .. byChange[true].Take(ChangedMax),
            .. byChange[false].Where(user => clock.GetUtcNow() - memory.Of(user)!.At >= RestFor)
                .OrderBy(user => memory.Of(user)!.At).Take(RestingMax),
        ];
        if (due.Length == 0 && memory.Swept?.SetEquals(holders.Keys) == true)
            return true;

        var found = new AuthListing(IsEnabled, await store.UsersAsync(), await store.RolesAsync());
        bool isSwept = await RevokeAsync(found, holders.Keys, cancellationToken);
        memory.Swept = isSwept ? [.. holders.Keys] : null;
        int parallel = store.AllowsParallelCalls ? ParallelMax : 1;
        await Parallel.ForEachAsync(
            due,
            new ParallelOptions { MaxDegreeOfParallelism = parallel, CancellationToken = cancellationToken },
            async (user, token) => await CheckAsync(
                KubernetesJson.Clone(user), holders[EtcdUser.NameOf(user)], InputOf(user), found, token));
        return isSwept && users.All(user => memory.Of(user)?.Input == InputOf(user));
    }

    /// <summary>Removes the etcd users that the operator created and that no KvUser asks for. The informer's cache may
    /// be stale or empty, so the KvUsers are listed from the API server first.</summary>
    private async Task<bool> RevokeAsync(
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

    private async Task CheckAsync(
        V1KvUser user, string holder, string input, AuthListing found, CancellationToken cancellationToken)
    {
        try
        {
            string? password = await KeepOrReportAsync(user, holder, input, found, cancellationToken);
            memory.Note(user, new CheckedUser(input, password, clock.GetUtcNow()));
        }
        catch (KubernetesException exception)
            when (exception.IsConflict || exception.IsAlreadyExists || exception.IsNotFound)
        {
            // The next pass has the current objects.
        }
    }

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

        // A problem with the Secret must not keep a user's permissions from being reduced.
        if (holder == user.Name() && IsOurs(user, found) && found.Users.Contains(EtcdUser.NameOf(user)) &&
            !Reserved.Contains(EtcdUser.NameOf(user)))
        {
            await EtcdUser.KeepAsync(store, found, user, password: null);
        }

        return null;
    }

    private async Task<string> KeepAsync(
        V1KvUser user, string holder, string input, AuthListing found, CancellationToken cancellationToken)
    {
        string name = EtcdUser.NameOf(user);
        EtcdUser.RequireFreeName(user, holder, Reserved, layout);
        if (found.Users.Contains(name) && !IsOurs(user, found))
            throw EtcdUser.NameTaken(name, "exists, and the operator did not create it");

        (string? password, bool isRenewed, bool hadPassword, DateTimeOffset issuedAt) =
            await new UserSecret(client, layout, user).KeepAsync(Issuer, clock.GetUtcNow(), cancellationToken);
        if (hadPassword && password is null && found.Users.Contains(name))
        {
            await store.DeleteUserAsync(name); // and its password with it
            found = found with { Users = [] };
        }

        if (memory.Of(user) is not { } known || known.Input != input || known.Password != (password ?? ""))
            await EtcdUser.KeepAsync(store, found, user, password, isRenewed);
        string message = IsEnforced
            ? $"The credentials are in the Secret {UserSecret.NameOf(user)}."
            : "Authentication is off, so every client can access all keys. Set spec.auth.enabled in the cluster.";
        await statuses.WriteAsync(
            user,
            UserStatus.Ready,
            message,
            status => (status.Username, status.ClusterId, status.IssuedAt) =
                (name, layout.Cluster.Status.ClusterId, issuedAt.UtcDateTime),
            cancellationToken);
        return password ?? "";
    }

    // If a client has deleted the marker role, the KvUser's status still shows that the operator created the user.
    private bool IsOurs(V1KvUser user, AuthListing found) =>
        found.Roles.Contains(EtcdUser.RoleOf(EtcdUser.NameOf(user))) ||
        (user.Status.Username is not null && user.Status.ClusterId == layout.Cluster.Status.ClusterId);
}
