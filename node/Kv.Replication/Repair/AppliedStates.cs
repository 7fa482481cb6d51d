using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Authpb;
using Kv.Files;
using Kv.Store;

namespace Kv.Replication;

/// <summary>Hashes of what the hash of the keys omits, at recent applied indexes: the revision, the compacted revision,
/// the number of leases, and the users and roles. Busy members are never at the same index, so each remembers the
/// hashes at the same round indexes, beside its newest.
/// <para>Members of different releases compare these hashes. If their input changes, so must
/// <see cref="StateReport.Format"/>.</para></summary>
public sealed class AppliedStates
{
    /// <summary>The distance between the indexes that are remembered.</summary>
    public const int Stride = 64;

    private readonly Lock _lock = new();
    private readonly StoreParts _store;

    // The last slot has the newest hash. An index of 0 marks an empty slot.
    private readonly ulong[] _indexes = new ulong[StateReport.HashesMax];
    private readonly uint[] _hashes = new uint[StateReport.HashesMax];
    private ulong? _authRevision;
    private uint _authHash;

    public AppliedStates(StoreParts store)
    {
        _store = store;
        Record();
    }

    /// <summary>Call on the apply thread, between entries.</summary>
    public void Record()
    {
        AuthStore auth = _store.Auth;
        if (_authRevision != auth.Revision)
            (_authRevision, _authHash) = (auth.Revision, HashOf(auth));
        uint hash = Append(_authHash, auth.IsEnabled ? 1 : 0);
        hash = Append(Append(hash, _store.Kv.CurrentRevision), Math.Max(0, _store.Kv.CompactRevision));
        hash = Append(Append(hash, _store.Leases.Count), _store.Leases.IdSum);
        ulong index = _store.Backend.ConsistentIndex;
        lock (_lock)
        {
            (_indexes[^1], _hashes[^1]) = (index, hash);
            if (index % Stride != 0)
                return;
            int slot = (int)(index / Stride % (StateReport.HashesMax - 1));
            (_indexes[slot], _hashes[slot]) = (index, hash);
        }
    }

    /// <summary>Call on the apply thread, after the database has been replaced.</summary>
    public void Reset()
    {
        lock (_lock)
            Array.Clear(_indexes);
        _authRevision = null;
        Record();
    }

    /// <summary>Thread-safe.</summary>
    public StateReport Report(MemberMarks marks)
    {
        var hashes = new List<StateHash>();
        lock (_lock)
        {
            for (int slot = 0; slot < _indexes.Length; slot++)
            {
                if (_indexes[slot] != 0)
                    hashes.Add(new StateHash(_indexes[slot], _hashes[slot]));
            }
        }

        // A copy is marked before it is installed, so the mark is read last.
        return new StateReport(hashes, marks.IsCopy);
    }

    // Sound files from etcd differ in the salts of passwords, which 3.4 chose on each member, and in the order and
    // repetition of a role's permissions. The auth revision still shows a missed change of those.
    private static uint HashOf(AuthStore auth)
    {
        uint hash = Append(0, unchecked((long)auth.Revision));
        foreach (string name in auth.UserNames)
        {
            Invariant.Require(auth.TryGetUser(name, out User? user));
            hash = Append(hash, name, user.Roles);
        }

        foreach (string name in auth.RoleNames)
        {
            Invariant.Require(auth.TryGetRole(name, out Role? role));
            hash = Append(
                hash, name, role.KeyPermission.Select(held => $"{held.Key.ToBase64()} {held.RangeEnd.ToBase64()}"));
        }

        return hash;
    }

    private static uint Append(uint hash, string name, IEnumerable<string> set)
    {
        foreach (string text in set.Distinct().Order(StringComparer.Ordinal).Prepend(name))
            hash = Crc32C.Append(Append(hash, text.Length), MemoryMarshal.AsBytes(text.AsSpan()));
        return Append(hash, -1);
    }

    private static uint Append(uint hash, long number)
    {
        Span<byte> bytes = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(bytes, number);
        return Crc32C.Append(hash, bytes);
    }
}
