using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>Writes the Secrets of a standby's KvUsers, so that applications can be deployed before a promotion. The
/// users count as ready, like the standby itself, because deployment tools would wait for them for ever.</summary>
internal sealed class StandbyUsers(
    IKubernetesClient client, ClusterLayout layout, AuthMemory memory, UserStatus statuses, TimeProvider clock)
{
    private const int CheckedMax = 50;

    private static readonly TimeSpan RestFor = TimeSpan.FromMinutes(1);

    public required UserIssuer Issuer { get; init; }

    /// <summary>Names that the cluster's own users have.</summary>
    public required HashSet<string> Reserved { get; init; }

    /// <returns>False if changed users are left for the next pass.</returns>
    public async Task<bool> RunAsync(IReadOnlyList<V1KvUser> users, CancellationToken token)
    {
        bool areSame = layout.Cluster.Status.Standby?.Users == EtcdUser.RightsOf(users).Digest;
        var holders = EtcdUser.HoldersOf(users).ToDictionary(EtcdUser.NameOf, user => user.Name());
        string common = $"{layout.Cluster.Generation()} {areSame} {Issuer.Fingerprint()}";
        string InputOf(V1KvUser user) => $"{UserSecret.WishOf(user)} {holders[EtcdUser.NameOf(user)]} {common}";
        bool IsChanged(V1KvUser user) => memory.Of(user)?.Input != InputOf(user);

        memory.KeepOnly(users.Select(user => user.Uid()));
        V1KvUser[] due =
        [
            .. users.Where(user => IsChanged(user) || clock.GetUtcNow() - memory.Of(user)?.At >= RestFor)
                .OrderBy(user => IsChanged(user) ? null : memory.Of(user)?.At).Take(CheckedMax),
        ];
        foreach (V1KvUser user in due)
        {
            await KeepAsync(KubernetesJson.Clone(user), holders[EtcdUser.NameOf(user)], areSame, token);
            memory.Note(user, new CheckedUser(InputOf(user), Password: null, clock.GetUtcNow()));
        }

        return !users.Any(IsChanged);
    }

    private async Task KeepAsync(V1KvUser user, string holder, bool areSame, CancellationToken token)
    {
        string phase = UserStatus.Ready;
        string message;
        try
        {
            message = await WriteSecretAsync(user, holder, areSame, token);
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

    private async Task<string> WriteSecretAsync(V1KvUser user, string holder, bool areSame, CancellationToken token)
    {
        EtcdUser.RequireFreeName(user, holder, Reserved, layout);

        // With a shared CA, a certificate also works at the source, where its name may belong to another user.
        var secret = new UserSecret(client, layout, user);
        if (secret.MayNameUser && !areSame)
            return "The cluster is a standby. The Secret is written once its KvUsers are known to be the source's.";
        await secret.KeepAsync(Issuer, clock.GetUtcNow(), token);
        return $"The credentials are in the Secret {UserSecret.NameOf(user)}. They work once the standby is promoted.";
    }
}
