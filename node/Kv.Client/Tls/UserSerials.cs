using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Kv.Client.Tls;

/// <summary>The serial numbers of the certificates that the operator issues to users. Several sites can share a CA, and
/// no site knows all certificates of the others. So a serial number says which user and which site it belongs to, and
/// <see cref="RevokedUsers"/> can revoke it without knowing it. etcd's login depends only on the common name.
/// <code>
///   6 bytes   the user's tag, a hash of the CA's name and the user's name
///   4 bytes   the site's tag, a hash of the KvCluster's UID
///   6 bytes   random
/// </code>
/// Tags and serial numbers are passed around in upper-case hexadecimal.</summary>
public static class UserSerials
{
    private const int UserBytes = 6;
    private const int SiteBytes = 4;
    private const int RandomBytes = 6;

    public static byte[] Create(X500DistinguishedName issuer, string user, string clusterUid) =>
    [
        .. Convert.FromHexString(TagOfUser(issuer, user) + TagOfSite(clusterUid)),
        .. RandomNumberGenerator.GetBytes(RandomBytes),
    ];

    public static string TagOfUser(X500DistinguishedName issuer, string user)
    {
        ArgumentNullException.ThrowIfNull(issuer);
        byte[] hash = SHA256.HashData([.. issuer.RawData, .. Encoding.UTF8.GetBytes(user)]);

        // DER would drop a leading zero, and would put a zero before a first byte from 0x80 on.
        hash[0] = (byte)(0x40 | (hash[0] & 0x3F));
        return Convert.ToHexString(hash, 0, UserBytes);
    }

    public static string TagOfSite(string clusterUid) =>
        Convert.ToHexString(SHA256.HashData(Encoding.UTF8.GetBytes(clusterUid)), 0, SiteBytes);

    /// <summary>Returns the tags in a serial number. For a number that <see cref="Create"/> has not made, they are
    /// empty or meaningless.</summary>
    public static (string User, string Site) TagsIn(string serial) =>
        serial is { Length: 2 * (UserBytes + SiteBytes + RandomBytes) }
            ? (serial[..(2 * UserBytes)], serial.Substring(2 * UserBytes, 2 * SiteBytes))
            : ("", "");
}
