using k8s.Models;
using Kv.Kubernetes;
using Kv.Operator.Access.Credentials;
using Kv.Operator.Clusters.Configuration;
using Kv.Operator.Members;

namespace Kv.Operator.Access.Users;

/// <summary>The etcd users of the operator and of its snapshot Jobs, which must exist before authentication is turned
/// on.</summary>
internal sealed record OwnUsers((string User, string Password) Operator, (string User, string Password) Jobs)
{
    public const string Root = GeneratedLogins.Root;

    /// <summary>Reads the logins of the operator and its Jobs from their Secrets.</summary>
    /// <param name="login">The login with which the operator calls the members now; null if it has none.</param>
    /// <exception cref="UserProblemException">A Secret is missing or incomplete.</exception>
    public static async Task<OwnUsers> ReadAsync(
        IKubernetesClient client, ClusterLayout layout, MemberLogin? login, CancellationToken cancellationToken)
    {
        // The login that the operator is using takes precedence over the Secret's present content, because the operator
        // must stay able to log in with it.
        var own = login?.Credentials ?? await ReadAsync(LoginSecret.OfOperator(layout)!);
        LoginSecret jobsSecret = LoginSecret.OfJobs(layout)!;
        var jobs = jobsSecret == LoginSecret.OfOperator(layout) ? own : await ReadAsync(jobsSecret);
        if (jobs.User == own.User && jobs.Password != own.Password)
        {
            throw new UserProblemException(
                "InvalidSpec",
                $"The Secret {jobsSecret.Name} names the operator's user, but with another password. Put the " +
                "operator's password in that Secret, or name another user there.");
        }

        return new OwnUsers(own, jobs);

        async Task<(string User, string Password)> ReadAsync(LoginSecret source)
        {
            V1Secret? secret = await client.GetAsync<V1Secret>(source.Name, layout.Namespace, cancellationToken);
            return source.Read(secret) ?? throw new UserProblemException("InvalidSpec", source.ProblemOf(secret)!);
        }
    }

    /// <summary>Makes sure that the operator's user and the Jobs' user exist in etcd with their passwords and the role
    /// root.</summary>
    /// <param name="isEnabled">Whether authentication is on, without which no password can be tested.</param>
    public async Task KeepAsync(AuthStoreClient store, bool isEnabled)
    {
        HashSet<string> users = await store.UsersAsync();
        foreach ((string user, string password) in new[] { Operator, Jobs }.Distinct())
        {
            bool exists = !users.Add(user);
            await KeepPasswordAsync(store, user, password, exists, isEnabled);
            await MakeRootAsync(store, user);
        }
    }

    /// <summary>Makes sure that root, or the etcd user of the operator or of its Jobs, exists and has the given
    /// password.</summary>
    /// <param name="exists">Whether etcd already has a user with that name.</param>
    /// <param name="isEnabled">Whether authentication is on, without which no password can be tested.</param>
    public async Task KeepPasswordAsync(
        AuthStoreClient store, string user, string password, bool exists, bool isEnabled)
    {
        if (exists && isEnabled)
        {
            if (await store.HasPasswordAsync(user, password))
                return;
            await store.SetPasswordAsync(user, password);

            // The operator's user and root are never deleted and added again while authentication is on, because the
            // operator may be connected as one of them.
            if (user == Operator.User || user == Root)
                return;
            if (await store.HasPasswordAsync(user, password))
                return;
        }

        // An existing user is deleted and added again. A user that was created without a password can never get a
        // password, and etcd does not report how a user was created.
        if (exists)
            await store.DeleteUserAsync(user);
        await store.AddUserAsync(user, password);
    }

    public static async Task MakeRootAsync(AuthStoreClient store, string user)
    {
        if (!(await store.RolesOfAsync(user)).Contains(Root))
            await store.GrantRoleAsync(user, Root);
    }
}
