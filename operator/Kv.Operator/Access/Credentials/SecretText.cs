using System.Text;
using k8s.Models;
using Kv.Operator.Resources;

namespace Kv.Operator.Access.Credentials;

internal static class SecretText
{
    /// <returns>The value of the key as UTF-8 text; empty if the Secret is null or lacks the key.</returns>
    public static string Text(this V1Secret? secret, string key) =>
        secret?.Data is { } data && data.TryGetValue(key, out byte[]? bytes) ? Encoding.UTF8.GetString(bytes) : "";

    /// <summary>Returns a hash of the Secret's data that is safe to publish. The hash is salted with the Secret's UID,
    /// which is random and never published with the hash, so a reader cannot test guesses of a password.</summary>
    public static string Fingerprint(this V1Secret secret) => secret.Fingerprint(secret.Uid());

    public static string Fingerprint(this V1Secret secret, string salt) => ShortHash.Of(salt + string.Join(
        '\n', secret.Data?.Keys.Order(StringComparer.Ordinal).Select(key => $"{key}={secret.Text(key)}") ?? []));
}
