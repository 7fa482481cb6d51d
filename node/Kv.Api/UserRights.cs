using System.Security.Cryptography;
using System.Text;
using Authpb;
using Google.Protobuf;

namespace Kv;

/// <summary>Sums up the users that an operator has created for KvUsers, so that a standby's site can compare its own
/// with the source's. It is bounded, because operators read at most 32 KiB of a standby's status.</summary>
/// <param name="Digest">Covers all names and permissions.</param>
/// <param name="ByUser">A digest of each user's permissions; null if there are too many users to list.</param>
public sealed record UserRights(string Digest, IReadOnlyDictionary<string, string>? ByUser)
{
    /// <summary>The role of a KvUser has this prefix, followed by the user's name.</summary>
    public const string RolePrefix = "kvuser:";

    private const int ListedBytesMax = 4096;
    private const int DigestLength = 12;

    /// <param name="users">The permissions for each user's name. Their order does not matter.</param>
    public static UserRights Of(IEnumerable<KeyValuePair<string, IEnumerable<Permission>>> users)
    {
        var byUser = users.ToDictionary(
            user => user.Key,
            user => DigestOf(user.Value.Select(permission => permission.ToByteString().ToBase64())));
        string digest = DigestOf(byUser.Select(user => $"{user.Key} {user.Value}"));
        bool isSmall = byUser.Keys.Sum(name => Encoding.UTF8.GetByteCount(name) + DigestLength) <= ListedBytesMax;
        return new UserRights(digest, isSmall ? byUser : null);
    }

    private static string DigestOf(IEnumerable<string> lines)
    {
        string text = string.Join('\n', lines.Order(StringComparer.Ordinal));
        return Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)))[..DigestLength];
    }
}
