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

    /// <summary>Null before the first login.</summary>
    public (string User, string Password)? LastAccepted => _accepted?.ToValueTuple();

    /// <summary>Other logins, which are tried if the cluster does not know this one.</summary>
    public IReadOnlyList<(string User, string Password)> Spares { get; set; } = [];

    /// <summary>Null before the first login.</summary>
    public string? Token => _token;

    /// <summary>A JWT has three parts, and a simple token has two.</summary>
    public bool HasJwt => _token.AsSpan().Count('.') == 2;

    public MemberEndpoint? Voter => _voter;

    public void ForgetToken() => _token = null;

    /// <summary>Remembers a member that can issue tokens.</summary>
    public void NoteVoter(MemberEndpoint voter) => _voter = voter;

    /// <returns>The new token. While the kind of token changes, only some members accept it.</returns>
    /// <exception cref="RpcException">The login failed.</exception>
    public async Task<string?> RenewAsync(MemberChannels channels, MemberEndpoint member, CallOptions options)
    {
        var left = new Queue<(string User, string Password)>([Credentials, .. Spares]);
        while (true)
        {
            (string name, string secret) = left.Dequeue();
            try
            {
                string? token = await LogInAsync(
                    channels, member, new AuthenticateRequest { Name = name, Password = secret }, options);
                _accepted = token is null ? _accepted : Tuple.Create(name, secret);
                return _token = token;
            }
            catch (RpcException exception) when (Logins.IsWrongPassword(exception) && left.Count > 0)
            {
                // Try the next one.
            }
        }
    }

    private async Task<string?> LogInAsync(
        MemberChannels channels, MemberEndpoint member, AuthenticateRequest request, CallOptions options)
    {
        try
        {
            return await Logins.TokenAsync(new Auth.AuthClient(channels.For(member)), request, options);
        }
        catch (RpcException exception) when (
            exception.Status.Detail.Contains("learner", StringComparison.Ordinal) && _voter is { } voter)
        {
            // A learner issues no tokens, but accepts those of the voters.
            return await Logins.TokenAsync(new Auth.AuthClient(channels.For(voter)), request, options);
        }
    }
}
