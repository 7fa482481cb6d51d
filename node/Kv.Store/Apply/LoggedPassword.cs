using System.Buffers.Binary;
using System.Buffers.Text;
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
    private const string Base64Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    private const string BcryptAlphabet = "./ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789";

    /// <summary>Gets the hash to store for a user. Returns false if the logged hash is not valid base64.</summary>
    public static bool TryGetHash(
        string hashed, string password, in GlobalEntryId place, out byte[] hash)
    {
        if (hashed.Length == 0 && password.Length > 0)
        {
            hash = Hash(password, place);
            return true;
        }

        hash = new byte[Base64.GetMaxDecodedFromUtf8Length(hashed.Length)];
        bool isHash = Convert.TryFromBase64String(hashed, hash, out int length);
        hash = hash[..length];
        return isHash;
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
