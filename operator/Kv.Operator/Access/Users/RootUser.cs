using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Api;
using Kv.Operator.Clusters.Configuration;

namespace Kv.Operator.Access.Users;

/// <summary>Creates the etcd user <c>root</c>, without which etcd refuses to turn authentication on, and keeps its
/// password equal to that in the Secret NAME-root-login. If root already exists when the operator first looks, its
/// owner may have set another password by hand. That password then stays until the Secret changes.</summary>
/// <param name="status">The cluster's status.auth, which this class updates and the caller saves.</param>
internal sealed class RootUser(IKubernetesClient client, ClusterLayout layout, KvAuthStatus status)
{
    private const string Missing = nameof(Missing);

    /// <param name="isEnabled">Whether authentication is on, without which no password can be tested.</param>
    public async Task KeepAsync(
        AuthStoreClient store, OwnUsers own, AuthMemory memory, bool isEnabled, CancellationToken token)
    {
        // If the operator or its Jobs log in as root, their own Secret decides the password.
        if (own.Operator.User == OwnUsers.Root || own.Jobs.User == OwnUsers.Root)
            return;

        var login = new LoginSecret(GeneratedLogins.RootSecret(layout));
        V1Secret? secret = await client.GetAsync<V1Secret>(login.Name, layout.Namespace, token);
        if (RootNote.IsOffer(secret) && !await KeepOfferAsync(store, secret, isEnabled, token))
            secret = null;
        string fingerprint = secret?.Fingerprint() ?? Missing;
        if (memory.RootLogin.Fingerprint == fingerprint)
        {
            status.RootLogin = memory.RootLogin.Status;
            return;
        }

        bool exists = (await store.UsersAsync()).Contains(OwnUsers.Root);
        if (exists)
            status.RootLogin ??= RootNote.Read(secret, layout) ?? fingerprint;
        if (!exists || status.RootLogin != fingerprint)
        {
            secret = await GeneratedLogins.CreateAsync(client, layout, login.Name, OwnUsers.Root, token);
            string? password = login.Read(secret)?.Password;
            if (password is not null)
                await own.KeepPasswordAsync(store, OwnUsers.Root, password, exists, isEnabled);
            else if (!exists)
                await store.AddUserAsync(OwnUsers.Root, password: null);
            status.RootLogin = RootNote.Applied;

            // An unusable Secret is not remembered, so that each pass reports it.
            status.Message ??= login.ProblemOf(secret);
            fingerprint = password is null ? "" : secret.Fingerprint();
        }

        await OwnUsers.MakeRootAsync(store, OwnUsers.Root);
        if (secret is not null)
            await RootNote.WriteAsync(client, secret, layout.Cluster.Status.ClusterId, status.RootLogin, token);
        memory.RootLogin = (fingerprint, status.RootLogin);
    }

    /// <summary>Deletes the offered Secret if the data came with a root of its own, which keeps its password.</summary>
    private async Task<bool> KeepOfferAsync(
        AuthStoreClient store, V1Secret secret, bool isEnabled, CancellationToken token)
    {
        string password = secret.Text(AuthSpec.DefaultPasswordKey) ?? "";
        bool mayBeUnused = GeneratedLogins.IsGenerated(password) && (await store.UsersAsync()).Contains(OwnUsers.Root);
        if (mayBeUnused && !(isEnabled && await store.HasPasswordAsync(OwnUsers.Root, password)))
        {
            await client.DeleteAsync(secret, token);
            return false;
        }

        status.RootLogin = RootNote.Applied;
        return true;
    }
}
