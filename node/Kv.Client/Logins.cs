using Etcdserverpb;
using Grpc.Core;
using Metadata = Grpc.Core.Metadata;

namespace Kv.Client;

/// <summary>Logs in to etcd's API, and classifies authentication errors. etcd has no distinct status code for most of
/// them, so they are recognized by their text.</summary>
public static class Logins
{
    private const int StaleAttemptsMax = 10;

    /// <returns>The token; null if authentication is off, so that none is needed.</returns>
    /// <exception cref="RpcException">The login failed.</exception>
    public static async Task<string?> TokenAsync(
        Auth.AuthClient auth, AuthenticateRequest login, CallOptions options) =>
        await TokenAsync(auth.AuthenticateAsync(login, options).ResponseAsync);

    /// <inheritdoc cref="TokenAsync(Auth.AuthClient, AuthenticateRequest, CallOptions)"/>
    public static async Task<string?> TokenAsync(Task<AuthenticateResponse> login)
    {
        try
        {
            return (await login).Token;
        }
        catch (RpcException refused) when (Says(refused, "authentication is not enabled"))
        {
            return null;
        }
    }

    /// <summary>Repeats a login and its call if a change of users or roles comes between the two, which makes a JWT
    /// stale. Such changes come in bursts. The refused call had no effect.</summary>
    public static async Task<T> RetryIfStaleAsync<T>(Func<Task<T>> logInAndCall)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                return await logInAndCall();
            }
            catch (RpcException refused) when (IsStale(refused) && attempt < StaleAttemptsMax)
            {
                // Log in again.
            }
        }
    }

    public static Metadata? HeadersOf(string? token) => token is null ? null : new() { { "token", token } };

    public static bool IsWrongPassword(RpcException refused) => Says(refused, "authentication failed");

    /// <summary>Whether the caller has no user, or one without the needed rights.</summary>
    public static bool IsDenied(RpcException refused) =>
        refused.StatusCode == StatusCode.PermissionDenied || Says(refused, "user name") || IsWrongPassword(refused);

    /// <summary>Whether the call was denied, or its token is outdated. A new login may help with either.</summary>
    public static bool IsRefused(RpcException refused) =>
        IsDenied(refused) || refused.StatusCode == StatusCode.Unauthenticated || IsStale(refused);

    private static bool IsStale(RpcException refused) => Says(refused, "revision of auth store is old");

    private static bool Says(RpcException refused, string text) =>
        refused.Status.Detail.Contains(text, StringComparison.Ordinal);
}
