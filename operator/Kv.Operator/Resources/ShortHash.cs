using System.Security.Cryptography;
using System.Text;

namespace Kv.Operator.Resources;

internal static class ShortHash
{
    /// <summary>Returns a hash of the text as eight hexadecimal digits. The algorithm must not change, because the
    /// names and annotations of existing objects contain these hashes.</summary>
    public static string Of(string text) =>
        Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 4);
}
