using Grpc.Core;
using Kv.Peers;
using Microsoft.Extensions.Logging;

namespace Kv.Server.Tokens;

/// <summary>Logs why tokens are refused, but never a token itself. Any caller can send a bad token, so each reason is
/// logged at most once a minute. The reasons are limited separately, so that tokens that expire all day cannot hide a
/// wrong key. Thread-safe.</summary>
internal sealed partial class TokenRefusalLog(ILogger log, TimeProvider time)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private readonly LogThrottle[] _throttles =
        [.. Enum.GetValues<TokenRefusal>().Select(_ => new LogThrottle(Interval, time))];

    /// <param name="userName">Empty unless the token's signature was verified.</param>
    /// <param name="call">The call that carried the token; null if another member forwarded the token.</param>
    public void Report(TokenRefusal refusal, string userName, ServerCallContext? call)
    {
        if (!_throttles[(int)refusal].TryPass())
            return;
        (string reason, string address) = (Explain(refusal), call?.Peer ?? "another member");
        Refused(log, reason, userName, address);
    }

    private static string Explain(TokenRefusal refusal) => refusal switch
    {
        TokenRefusal.UnknownOrExpired =>
            "this member does not know the token: it has expired, its user's password was set or the user was " +
            "deleted, the member has restarted, or the token is a JWT and this member uses simple tokens",
        TokenRefusal.Malformed =>
            "the token is not a JWT with this member's sign-method and the claims username and revision; check that " +
            "all members have the same --auth-token",
        TokenRefusal.WrongSignature =>
            "the JWT's signature is invalid; check that all members have the same key and sign-method in --auth-token",
        TokenRefusal.Expired => "the JWT has expired; if it is new, check the clocks of the members",
        TokenRefusal.NotYetValid => "the JWT is not valid yet; check the clocks of its issuer and of this member",
        TokenRefusal.PasswordMayHaveChanged =>
            "since the JWT was issued, its user was deleted or got another password, or users or roles changed " +
            "before this member started",
        TokenRefusal.OtherHistory =>
            "the JWT has a later auth revision than this member: it is from before a restore or from another " +
            "cluster, or this member has no quorum",
        _ => throw new ArgumentOutOfRangeException(nameof(refusal)),
    };

    [LoggerMessage(Level = LogLevel.Warning, Message = "refused an auth token; each reason is logged once a minute")]
    private static partial void Refused(ILogger log, string reason, string user, string remoteAddr);
}
