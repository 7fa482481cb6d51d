using k8s.Models;
using Kv.Kubernetes;
using Kv.Kubernetes.Json;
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
    private const string Applied = nameof(Applied);
    private const string Missing = nameof(Missing);

    /// <summary>Takes the place of the cluster's ID in a note that was written before the cluster had one.</summary>
    private const string Unformed = "new";

    /// <summary>Notes that the Secret decides root's password in the cluster that is about to form. Its first member
    /// creates root, whose password would otherwise pass for one that was set by hand.</summary>
    public static Task NoteBeforeFormingAsync(IKubernetesClient client, V1Secret secret, CancellationToken token) =>
        NoteAsync(client, secret, $"{Unformed} {Applied}", token);

    /// <param name="isEnabled">Whether authentication is on, without which no password can be tested.</param>
    public async Task KeepAsync(
        AuthStoreClient store, OwnUsers own, AuthMemory memory, bool isEnabled, CancellationToken token)
    {
        // If the operator or its Jobs log in as root, their own Secret decides the password.
        if (own.Operator.User == OwnUsers.Root || own.Jobs.User == OwnUsers.Root)
            return;

        var login = new LoginSecret(GeneratedLogins.RootSecret(layout));
        V1Secret? secret = await client.GetAsync<V1Secret>(login.Name, layout.Namespace, token);
        string fingerprint = secret?.Fingerprint() ?? Missing;
        if (memory.RootLogin.Fingerprint == fingerprint)
        {
            status.RootLogin = memory.RootLogin.Status;
            return;
        }

        bool exists = (await store.UsersAsync()).Contains(OwnUsers.Root);
        if (exists)
            status.RootLogin ??= NotedIn(secret) ?? fingerprint;
        if (!exists || status.RootLogin != fingerprint)
        {
            secret = await GeneratedLogins.CreateAsync(client, layout, login.Name, OwnUsers.Root, token);
            string? password = login.Read(secret)?.Password;
            if (password is not null)
                await own.KeepPasswordAsync(store, OwnUsers.Root, password, exists, isEnabled);
            else if (!exists)
                await store.AddUserAsync(OwnUsers.Root, password: null);
            status.RootLogin = Applied;

            // An unusable Secret is not remembered, so that each pass reports it.
            status.Message ??= login.ProblemOf(secret);
            fingerprint = password is null ? "" : secret.Fingerprint();
        }

        await OwnUsers.MakeRootAsync(store, OwnUsers.Root);
        if (secret is not null)
            await NoteAsync(client, secret, $"{layout.Cluster.Status.ClusterId} {status.RootLogin}", token);
        memory.RootLogin = (fingerprint, status.RootLogin);
    }

    /// <summary>Copies status.auth.rootLogin to the Secret, which outlasts the status and the KvCluster. A resumed
    /// cluster would otherwise take root's password for one that was set by hand.</summary>
    private static async Task NoteAsync(IKubernetesClient client, V1Secret secret, string note, CancellationToken token)
    {
        if (secret.GetAnnotation(Names.RootLogin) == note)
            return;
        V1Secret changed = KubernetesJson.Clone(secret);
        changed.SetAnnotation(Names.RootLogin, note);
        try
        {
            await client.PatchAsync(secret, changed, token);
        }
        catch (KubernetesException exception) when (exception.IsRefusal)
        {
            // A policy that protects the Secret must stop neither the first member nor the work on the users.
        }
    }

    /// <summary>A note counts only for the cluster ID with which it was written. A promoted standby has another ID, and
    /// its copy of the Secret may be older than root's password.</summary>
    private string? NotedIn(V1Secret? secret) =>
        secret?.GetAnnotation(Names.RootLogin)?.Split(' ') is [var id, var value] &&
        (id == layout.Cluster.Status.ClusterId || id == Unformed)
            ? value
            : null;
}
