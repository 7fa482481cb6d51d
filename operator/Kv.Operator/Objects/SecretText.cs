using System.Text;
using k8s.Models;

namespace Kv.Operator.Objects;

internal static class SecretText
{
    /// <returns>Empty if there is no such Secret or key.</returns>
    public static string Text(this V1Secret? secret, string key) =>
        secret?.Data is { } data && data.TryGetValue(key, out byte[]? bytes) ? Encoding.UTF8.GetString(bytes) : "";
}
