using System.Security.Cryptography;
using System.Text;

namespace Kv.Operator.Objects;

internal static class ShortHash
{
    /// <summary>Eight hexadecimal digits. Names and annotations of existing objects have them.</summary>
    public static string Of(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);
}
