namespace Kv.Server.Tokens;

/// <summary>Why a member refuses a token. The client always gets "invalid auth token", so only the log tells these
/// reasons apart.</summary>
internal enum TokenRefusal
{
    None,
    UnknownOrExpired,
    Malformed,
    WrongSignature,
    Expired,
    NotYetValid,
    PasswordMayHaveChanged,
    OtherHistory,
}
