using Grpc.Core;
using Kv.Client;

namespace Kv.Plugin.Store;

/// <summary>A user's name and password, with the name of the Secret that holds them.</summary>
internal sealed record Login(string Secret, string User, string Password)
{
    /// <summary>Returns the first login that the member accepts, or null if there are no logins. A login can be stale
    /// because a restore brings back the passwords of its backup. The last login is returned untried, so that the
    /// command itself reports a rejection.</summary>
    /// <param name="logIn">Throws an <see cref="RpcException"/> if the login fails.</param>
    /// <param name="notes">Gets a line for each login that is skipped.</param>
    public static async Task<Login?> ChooseAsync(IReadOnlyList<Login> logins, Func<Login, Task> logIn, TextWriter notes)
    {
        foreach ((Login login, Login next) in logins.Zip(logins.Skip(1)))
        {
            if (!await IsRejectedAsync(login, logIn))
                return login;
            await notes.WriteLineAsync(
                $"The cluster rejects the login in the Secret {login.Secret}, perhaps because a restore has brought " +
                $"back an earlier password. Using the Secret {next.Secret} instead.");
        }

        return logins.Count > 0 ? logins[^1] : null;
    }

    // A record would print its password.
    public override string ToString() => Secret;

    private static async Task<bool> IsRejectedAsync(Login login, Func<Login, Task> logIn)
    {
        try
        {
            await logIn(login);
            return false;
        }
        catch (RpcException exception)
        {
            return Logins.IsWrongPassword(exception);
        }
    }
}
