using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Authpb;
using Kv.Files;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Hashes of the users and roles, for <see cref="AppliedStates"/>. Sound files from etcd differ in the salts
/// of passwords, which 3.4 chose on each member, and in the order and repetition of a role's permissions. So the hashes
/// leave those out. The auth revision still shows a missed change.</summary>
/// <param name="Names">Covers the auth revision, each user's roles and each role's ranges. Releases since 10.4.0
/// compare it, so its input must stay as it is.</param>
/// <param name="Rights">Covers what each role may do on each of its ranges.</param>
internal readonly record struct AuthHashes(uint Names, uint Rights)
{
    public static AuthHashes Of(AuthStore auth)
    {
        uint names = Append(0, unchecked((long)auth.Revision));
        foreach (string name in auth.UserNames)
        {
            Invariant.Require(auth.TryGetUser(name, out User? user));
            names = Append(names, name, user.Roles);
        }

        uint rights = 0;
        foreach (string name in auth.RoleNames)
        {
            Invariant.Require(auth.TryGetRole(name, out Role? role));
            var hashes = RoleHashes.Of(role);
            names = hashes.AppendNamesTo(names);
            rights = Append(rights, hashes.Rights);
        }

        return new AuthHashes(names, rights);
    }

    public static uint Append(uint hash, long number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        return Crc32C.Append(hash, bytes);
    }

    private static uint Append(uint hash, string name, IEnumerable<string> set)
    {
        foreach (string text in set.Distinct().Order(StringComparer.Ordinal).Prepend(name))
            hash = Crc32C.Append(Append(hash, text.Length), MemoryMarshal.AsBytes(text.AsSpan()));
        return Append(hash, -1);
    }
}
