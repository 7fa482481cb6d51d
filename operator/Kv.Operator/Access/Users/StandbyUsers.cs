using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Access.Revocation;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>Writes the Secrets of a standby's KvUsers, so that applications can be deployed before the standby is
/// promoted. These KvUsers are reported as ready although their credentials do not work yet, as is the standby itself,
/// because deployment tools would otherwise wait for them forever.</summary>
internal sealed class StandbyUsers(
    IKubernetesClient client, ClusterLayout layout, AuthMemory memory, UserStatus statuses, TimeProvider clock)
{
    private const int CheckedMax = 50;

    private static readonly TimeSpan RecheckAfter = TimeSpan.FromMinutes(1);

    public required UserIssuer Issuer { get; init; }

    public required RegisterSecret Certificates { get; init; }

    /// <summary>The etcd user names that the cluster itself uses, which no KvUser may take.</summary>
    public required HashSet<string> Reserved { get; init; }

    /// <summary>Writes the Secret and the status of a limited number of KvUsers: first the changed ones, and then those
    /// that have gone unchecked the longest.</summary>
    /// <returns>False if changed KvUsers are left for the next pass.</returns>
    public async Task<bool> RunAsync(IReadOnlyList<V1KvUser> users, CancellationToken token)
    {
        // The status has a digest of the users and permissions that the source cluster has. It is compared with the
        // digest of this site's KvUsers.
        bool matchesSource = layout.Cluster.Status.Standby?.Users == EtcdUser.RightsOf(users).Digest;

        var holders = EtcdUser.HoldersOf(users).ToDictionary(EtcdUser.NameOf, user => user.Name());
        string clusterInput = $"{layout.Cluster.Generation()} {matchesSource} {Issuer.Fingerprint()}";
        string InputOf(V1KvUser user) => $"{UserSecret.WishOf(user)} {holders[EtcdUser.NameOf(user)]} {clusterInput}";
        bool IsChanged(V1KvUser user) => memory.Of(user)?.Input != InputOf(user);

        memory.KeepOnly(users.Select(user => user.Uid()));
        V1KvUser[] due =
        [
            .. users.Where(user => IsChanged(user) || clock.GetUtcNow() - memory.Of(user)?.At >= RecheckAfter)
                .OrderBy(user => IsChanged(user) ? null : memory.Of(user)?.At).Take(CheckedMax),
        ];
        foreach (V1KvUser user in due)
        {
            await KeepAsync(KubernetesJson.Clone(user), holders[EtcdUser.NameOf(user)], matchesSource, token);
            memory.Note(user, new CheckedUser(InputOf(user), Password: null, clock.GetUtcNow()));
        }

        return !users.Any(IsChanged);
    }

    /// <summary>Writes one KvUser's Secret, and then reports in its status that it is ready, or names the problem.
    /// </summary>
    /// <param name="holder">The name of the KvUser that is entitled to the etcd user name.</param>
    /// <param name="matchesSource">Whether the standby's KvUsers are known to equal those of the source.</param>
    private async Task KeepAsync(V1KvUser user, string holder, bool matchesSource, CancellationToken token)
    {
        string phase = UserStatus.Ready;
        string message;
        try
        {
            message = await WriteSecretAsync(user, holder, matchesSource, token);
        }
        catch (UserProblemException exception)
        {
            (phase, message) = (exception.Reason, exception.Message);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            (phase, message) = ("NotAllowed", UserStatus.DescribeRefusal(exception));
        }

        await statuses.WriteAsync(user, phase, message, add: null, token);
    }

    /// <summary>Writes one KvUser's Secret, unless its certificate could log in at the source as another user.
    /// </summary>
    /// <param name="holder">The name of the KvUser that is entitled to the etcd user name.</param>
    /// <returns>The message for the KvUser's status.</returns>
    private async Task<string> WriteSecretAsync(
        V1KvUser user, string holder, bool matchesSource, CancellationToken token)
    {
        EtcdUser.RequireFreeName(user, holder, Reserved, layout);

        // A certificate with the user's name is issued only once both sites are known to have the same KvUsers. If the
        // sites share a CA, the certificate also works at the source, where that name may belong to another user.
        var secret = new UserSecret(client, layout, user, Certificates);
        if (secret.MayNameUser && !matchesSource)
        {
            return "The cluster is a standby. The operator issues this KvUser's certificate once it knows that the " +
                "standby and its source have the same KvUsers.";
        }

        // A standby has no member to ask, so only its spec shows that the permissions will be enforced.
        await secret.LoadAsync(token);
        Enforcement enforcement = layout.Spec.Auth?.Enabled == true ? Enforcement.On : Enforcement.Off;
        Entitlement entitlement =
            PermissionGate.Decide(user, enforcement, secret.AdmitsClient, Certificates.Register);
        if (entitlement is Entitlement.Credentials or Entitlement.Tolerated)
            await secret.KeepAsync(Issuer, entitlement == Entitlement.Tolerated, clock.GetUtcNow(), token);
        if (entitlement != Entitlement.Credentials)
            throw PermissionGate.Explain(entitlement, enforcement, layout);
        return $"The credentials are in the Secret {UserSecret.NameOf(user)}. They work once the standby is promoted.";
    }
}
