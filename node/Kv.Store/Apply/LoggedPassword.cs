using System.Buffers;
using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Store;

/// <summary>Gets the password hash from a logged request. Since etcd 3.5, the receiving member hashes the password with
/// bcrypt and logs the hash as base64. Older versions logged the plaintext and hashed it at apply time, so a WAL taken
/// over from them may contain such entries.</summary>
public static class LoggedPassword
{
    private const int Cost = 10; // etcd's default for --bcrypt-cost
    private const int SaltBytes = 16;
    private const int GroupLength = 4;
    private const int PaddingMax = 2;
    private const string Base64Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    private const string BcryptAlphabet = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

    private static readonly SearchValues<char> Base64Digits = SearchValues.Create(Base64Alphabet);

    /// <summary>Gets the hash to store for a user. Returns false if the logged hash is not valid base64.</summary>
    public static bool TryGetHash(
        string hashed, string password, in GlobalEntryId place, out byte[] hash)
    {
        if (hashed.Length == 0 && password.Length > 0)
        {
            hash = Hash(password, place);
            return true;
        }

        // Earlier releases have logged and accepted hashes with spaces and tabs.
        return TryDecode(hashed.Replace(' ', '\n').Replace('\t', '\n'), out hash);
    }

    /// <summary>Decodes base64 as etcd does. Unlike .NET, it refuses spaces and tabs, and ignores the spare bits of the
    /// last character.</summary>
    public static bool TryDecode(string hashed, out byte[] hash)
    {
        hash = [];
        char[] text = [.. hashed.Where(static letter => letter is not ('\r' or '\n'))];
        ReadOnlySpan<char> digits = text.AsSpan().TrimEnd('=');
        int padding = text.Length - digits.Length;
        if (text.Length % GroupLength != 0 || padding > PaddingMax || digits.ContainsAnyExcept(Base64Digits))
            return false;

        // A zero digit in place of each padding character puts the spare bits into a byte that is then dropped.
        text.AsSpan(digits.Length).Fill(Base64Alphabet[0]);
        hash = Convert.FromBase64CharArray(text, 0, text.Length)[..^padding];
        return true;
    }

    /// <summary>Hashes a password in the same way on every member.</summary>
    public static byte[] Hash(string password, in GlobalEntryId place) =>
        Encoding.ASCII.GetBytes(BCrypt.Net.BCrypt.HashPassword(password, Salt(place)));

    // A salt must be unique but need not be secret. Deriving it from the cluster ID and index makes all members store
    // the same hash.
    private static string Salt(in GlobalEntryId place)
    {
        Span<byte> entry = stackalloc byte[2 * sizeof(ulong)];
        BinaryPrimitives.WriteUInt64BigEndian(entry, place.ClusterId);
        BinaryPrimitives.WriteUInt64BigEndian(entry[sizeof(ulong)..], place.Index);
        byte[] salt = SHA256.HashData(entry)[..SaltBytes];
        string text = Convert.ToBase64String(salt).TrimEnd('=');
        return $"$2a${Cost}$"
            + string.Concat(text.Select(letter =>
                BcryptAlphabet[Base64Alphabet.IndexOf(letter, StringComparison.Ordinal)]));
    }
}
