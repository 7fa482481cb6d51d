namespace Kv.Server.Tokens;

/// <summary>The authentication components: password checks for login, and tokens for later calls.</summary>
internal sealed record UserLogins(IUserTokens Tokens, PasswordLane Passwords);
