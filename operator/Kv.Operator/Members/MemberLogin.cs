using Etcdserverpb;
using Grpc.Core;
using Kv.Client;

namespace Kv.Operator.Members;

/// <summary>The operator's user in one cluster, and its current token. A token is valid on all members, but expires,
/// and a member forgets it when it restarts. The password is sent only if a member asks for a login.</summary>
public sealed class MemberLogin(string user, string password)
{
    private volatile string? _token;
    private volatile MemberEndpoint? _voter;
    private volatile Tuple<string, string>? _accepted;

    public string User => user;

    public (string User, string Password) Credentials => (user, password);

    /// <summary>The user and password with which the last successful login was made; null before the first
    /// login.</summary>
    public (string User, string Password)? LastAccepted => _accepted?.ToValueTuple();

    /// <summary>Other users and passwords, which are tried in order if the cluster rejects <see cref="Credentials"/>,
    /// as it may while a password is being changed.</summary>
    public IReadOnlyList<(string User, string Password)> Spares { get; set; } = [];

    /// <summary>The token from the last login; null before the first one, and after <see cref="ForgetToken"/>.
    /// </summary>
    public string? Token => _token;

    /// <summary>Whether the token is a JWT, which has three parts between dots, whereas etcd's simple token has two.
    /// </summary>
    public bool HasJwt => _token.AsSpan().Count('.') == 2;

    public MemberEndpoint? Voter => _voter;

    public void ForgetToken() => _token = null;

    /// <summary>Remembers a voting member. A learner cannot issue tokens, so a login for a call to a learner goes to
    /// this voter instead.</summary>
    public void NoteVoter(MemberEndpoint voter) => _voter = voter;

    /// <summary>Logs in to get a new token. If the password is rejected, the <see cref="Spares"/> are tried.</summary>
    /// <returns>The new token; null if authentication is off. While a rollout changes the kind of token that the
    /// members issue, only some members accept it.</returns>
    /// <exception cref="RpcException">The login failed.</exception>
    public async Task<string?> RenewAsync(MemberChannels channels, MemberEndpoint member, CallOptions options)
    {
        var untried = new Queue<(string User, string Password)>([Credentials, .. Spares]);
        while (true)
        {
            (string name, string secret) = untried.Dequeue();
            try
            {
                string? token = await LogInAsync(
                    channels, member, new AuthenticateRequest { Name = name, Password = secret }, options);
                if (token is not null)
                    _accepted = Tuple.Create(name, secret);
                _token = token;
                return token;
            }
            catch (RpcException exception) when (Logins.IsWrongPassword(exception) && untried.Count > 0)
            {
                // The member rejected this password, so the loop goes on with the next user and password.
            }
        }
    }

    /// <summary>Logs in, and returns the token; null if authentication is off.</summary>
    private async Task<string?> LogInAsync(
        MemberChannels channels, MemberEndpoint member, AuthenticateRequest request, CallOptions options)
    {
        try
        {
            return await AskAsync(member);
        }
        catch (RpcException exception) when (
            exception.Status.Detail.Contains("learner", StringComparison.Ordinal) && _voter is { } voter)
        {
            // A learner issues no tokens, but it accepts the tokens that voters issue, so the operator logs in at a
            // voter.
            return await AskAsync(voter);
        }

        Task<string?> AskAsync(MemberEndpoint issuer) => Logins.TokenAsync(
            new Auth.AuthClient(channels.For(issuer, GrpcMemberClient.ChangeLimit)), request, options);
    }
}
