using System.Text;
using k8s.Models;
using Kv.Operator.Resources;

namespace Kv.Operator.Access.Credentials;

internal static class SecretText
{
    /// <returns>Empty if there is no such Secret or key.</returns>
    public static string Text(this V1Secret? secret, string key) =>
        secret?.Data is { } data && data.TryGetValue(key, out byte[]? bytes) ? Encoding.UTF8.GetString(bytes) : "";

    /// <summary>A hash of the data that may be published. It is salted with the Secret's UID, which is random and never
    /// published with it, so a reader cannot test guesses of a password.</summary>
    public static string Fingerprint(this V1Secret secret) => secret.Fingerprint(secret.Uid());

    public static string Fingerprint(this V1Secret secret, string salt) => ShortHash.Of(salt + string.Join(
        '\n', secret.Data?.Keys.Order(StringComparer.Ordinal).Select(key => $"{key}={secret.Text(key)}") ?? []));
}
