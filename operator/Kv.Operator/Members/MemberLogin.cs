using Etcdserverpb;
using Grpc.Core;

namespace Kv.Operator.Members;

/// <summary>The operator's user in one cluster, and its current token. A token is valid on all members, but expires,
/// and a member forgets it when it restarts. The password is sent only after a member has refused a call.</summary>
public sealed class MemberLogin(string user, string password)
{
    private volatile string? _token;
    private volatile MemberEndpoint? _voter;

    public string User => user;

    /// <summary>Null before the first login.</summary>
    public string? Token => _token;

    /// <summary>Whether a call failed authentication or authorization. etcd does not use a distinct status code for all
    /// such errors.</summary>
    public static bool IsDenied(RpcException refused) =>
        refused.StatusCode is StatusCode.Unauthenticated or StatusCode.PermissionDenied ||
        refused.Status.Detail.Contains("user name", StringComparison.Ordinal) ||
        refused.Status.Detail.Contains("authentication failed", StringComparison.Ordinal) ||
        refused.Status.Detail.Contains("revision of auth store is old", StringComparison.Ordinal);

    public bool Is(string otherUser, string otherPassword) => user == otherUser && password == otherPassword;

    /// <summary>Remembers a member that can issue tokens.</summary>
    public void NoteVoter(MemberEndpoint voter) => _voter = voter;

    /// <exception cref="RpcException">The login failed.</exception>
    public async Task RenewAsync(MemberChannels channels, MemberEndpoint member, CallOptions options)
    {
        var request = new AuthenticateRequest { Name = user, Password = password };
        try
        {
            _token = (await new Auth.AuthClient(channels.For(member)).AuthenticateAsync(request, options)).Token;
        }
        catch (RpcException refused) when (
            refused.Status.Detail.Contains("learner", StringComparison.Ordinal) && _voter is { } voter)
        {
            // A learner issues no tokens, but receives those of the voters through the log.
            _token = (await new Auth.AuthClient(channels.For(voter)).AuthenticateAsync(request, options)).Token;
        }
    }
}
