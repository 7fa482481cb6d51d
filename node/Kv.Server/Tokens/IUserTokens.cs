using Kv.Store;

namespace Kv.Server.Tokens;

/// <summary>Issues and validates auth tokens. <see cref="SimpleTokens"/> are stored on every member;
/// <see cref="SignedTokens"/> are stateless.</summary>
internal interface IUserTokens : ITokens
{
    /// <summary>Finds the token's user, or returns why the token is refused. The caller is then anonymous. Thread-safe,
    /// and does not allocate for a token that was seen before.</summary>
    TokenRefusal Find(string token, AuthStore auth, out Caller caller);

    /// <summary>The log index that this member must have applied to recognize the token, or 0 if there is none.
    /// </summary>
    ulong EntryOf(string token);

    /// <summary>Signs a token for a user whose password was verified at the given auth revision. Returns null if tokens
    /// must be issued through the Raft log instead. Throws with etcd's status if this member cannot sign.</summary>
    string? Sign(string userName, ulong authRevision);
}
