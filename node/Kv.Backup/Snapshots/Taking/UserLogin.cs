using Etcdserverpb;
using Grpc.Core;
using Kv.Client;
using Kv.Primitives;

namespace Kv.Backup;

/// <summary>The user credentials for taking a snapshot, read from etcdctl's environment variables.</summary>
public sealed class UserLogin(string user, string password)
{
    private static readonly TimeSpan LimitMin = TimeSpan.FromSeconds(10);

    /// <summary>Reads <c>ETCDCTL_USER</c> and <c>ETCDCTL_PASSWORD</c>, or <c>ETCDCTL_USER=name:password</c>.</summary>
    public static UserLogin? FromEnvironment()
    {
        (string name, string secret) = (Variable("ETCDCTL_USER"), Variable("ETCDCTL_PASSWORD"));
        if (secret.Length == 0 && name.Split(':', 2) is [var before, var after])
            return new UserLogin(before, after);
        return name.Length == 0 ? null : new UserLogin(name, secret);
    }

    internal static CommandFailedException Denial(Uri endpoint, RpcException refused, string task = "a snapshot") =>
        new($"{endpoint} denied access ({refused.Status.Detail}); {task} needs a user with the root role. Set "
        + "ETCDCTL_USER and ETCDCTL_PASSWORD (spec.auth of a KvCluster), or give that role to the common name of the "
        + "client certificate");

    /// <summary>Gets a new token each time, because an earlier one may expire during a long transfer. Null if there is
    /// no user or if authentication is disabled.</summary>
    internal static async Task<global::Grpc.Core.Metadata?> HeadersAsync(
        UserLogin? login, ClientChannel channel, TimeSpan limit, CancellationToken cancellationToken)
    {
        if (login is null)
            return null;
        DateTime end = TimeProvider.System.GetUtcNow().UtcDateTime + (limit > LimitMin ? limit : LimitMin);
        var options = new CallOptions(deadline: end, cancellationToken: cancellationToken);
        return await LoginCheck.AskAsync(channel.CreateCallInvoker(), options) switch
        {
            { Answer: LoginCheck.Off } => null,
            { IsLearner: true } => throw new RpcException(new(StatusCode.Unavailable, "a learner accepts no login")),
            _ => Logins.HeadersOf(await Logins.TokenAsync(new Auth.AuthClient(channel), login.Request, options)),
        };
    }

    private AuthenticateRequest Request => new() { Name = user, Password = password };

    // A Secret made from a file usually ends with a line break.
    private static string Variable(string name) => (Environment.GetEnvironmentVariable(name) ?? "").TrimEnd('\r', '\n');
}
