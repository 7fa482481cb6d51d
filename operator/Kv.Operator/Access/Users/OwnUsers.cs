using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Users;

/// <summary>The users that must exist before authentication is turned on: the operator's, the snapshot Jobs', and
/// <c>root</c>, without which etcd refuses to turn it on.</summary>
internal sealed record OwnUsers((string User, string Password) Operator, (string User, string Password) Jobs)
{
    public const string Root = "root";

    /// <exception cref="UserProblemException">A Secret is missing or incomplete.</exception>
    public static async Task<OwnUsers> ReadAsync(
        IKubernetesClient client, ClusterLayout layout, MemberLogin? login, CancellationToken cancellationToken)
    {
        // The login in use comes first, because the operator must stay able to log in with it.
        var own = login?.Credentials ?? await ReadAsync(LoginSecret.OfOperator(layout)!);
        LoginSecret ofJobs = LoginSecret.OfJobs(layout)!;
        var jobs = ofJobs == LoginSecret.OfOperator(layout) ? own : await ReadAsync(ofJobs);
        return jobs.User != own.User || jobs == own
            ? new OwnUsers(own, jobs)
            : throw new UserProblemException(
                "InvalidSpec", $"The Secret {ofJobs.Name} names the operator's user, but with another password.");

        async Task<(string User, string Password)> ReadAsync(LoginSecret place)
        {
            V1Secret? secret = await client.GetAsync<V1Secret>(place.Name, layout.Namespace, cancellationToken);
            return place.Read(secret) ?? throw new UserProblemException("InvalidSpec", place.ProblemOf(secret)!);
        }
    }

    public async Task KeepAsync(
        IKubernetesClient client,
        ClusterLayout layout,
        AuthStoreClient store,
        bool isEnabled,
        CancellationToken cancellationToken)
    {
        HashSet<string> users = await store.UsersAsync();
        foreach ((string user, string password) in new[] { Operator, Jobs }.Distinct())
        {
            await KeepPasswordAsync(store, user, password, !users.Add(user), isEnabled);
            await MakeRootAsync(store, user);
        }

        if (!users.Contains(Root))
        {
            var place = new LoginSecret(GeneratedLogins.RootSecret(layout));
            V1Secret secret = await GeneratedLogins.CreateAsync(client, layout, place.Name, Root, cancellationToken);
            await store.AddUserAsync(Root, place.Read(secret)?.Password);
        }

        await MakeRootAsync(store, Root);
    }

    private async Task KeepPasswordAsync(
        AuthStoreClient store, string user, string password, bool exists, bool isEnabled)
    {
        if (exists && isEnabled)
        {
            if (await store.HasPasswordAsync(user, password))
                return;
            await store.SetPasswordAsync(user, password);

            // The operator may be connected as its own user, so it does not delete that one.
            if (user == Operator.User || user == Root || await store.HasPasswordAsync(user, password))
                return;
        }

        // Recreate the user: one that was created without a password can never get one, and etcd does not report how a
        // user was created.
        if (exists)
            await store.DeleteUserAsync(user);
        await store.AddUserAsync(user, password);
    }

    private static async Task MakeRootAsync(AuthStoreClient store, string user)
    {
        if (!(await store.RolesOfAsync(user)).Contains(Root))
            await store.GrantRoleAsync(user, Root);
    }
}
