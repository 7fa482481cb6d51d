using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Kv.Store;

/// <summary>Computes IDs as etcd does, so that the same flags produce the same member and cluster IDs.</summary>
public static class MemberIds
{
    /// <summary>Computes a member ID from the peer URLs and the cluster token. A member that joins later uses the time
    /// instead of a token, so it never gets the ID of a removed member.</summary>
    public static ulong OfMember(IEnumerable<string> peerUrls, string token, DateTimeOffset? joined = null)
    {
        string text = string.Concat(peerUrls.Order(StringComparer.Ordinal)) + token;
        if (joined is { } time)
            text += time.ToUnixTimeSeconds().ToString(CultureInfo.InvariantCulture);
        return FirstBytes(Encoding.UTF8.GetBytes(text));
    }

    /// <summary>Computes a cluster ID from the IDs of the initial members.</summary>
    public static ulong OfCluster(IEnumerable<ulong> memberIds)
    {
        ulong[] ids = [.. memberIds.Order()];
        byte[] text = new byte[ids.Length * sizeof(ulong)];
        for (int index = 0; index < ids.Length; index++)
            BinaryPrimitives.WriteUInt64BigEndian(text.AsSpan(index * sizeof(ulong)), ids[index]);
        return FirstBytes(text);
    }

    /// <summary>Formats an ID for paths, buckets and logs: hexadecimal without leading zeros.</summary>
    public static string ToText(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    // SHA-1 is used only to match etcd's IDs, not for security.
    private static ulong FirstBytes(byte[] text)
    {
#pragma warning disable CA5350 // SHA-1 is what etcd uses
        return BinaryPrimitives.ReadUInt64BigEndian(SHA1.HashData(text));
#pragma warning restore CA5350
    }
}
