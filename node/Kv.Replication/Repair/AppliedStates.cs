using Kv.Store;
using static Kv.Replication.AuthHashes;

namespace Kv.Replication;

/// <summary>Hashes of what the hash of the keys omits, at recent applied indexes: the revision, the compacted revision,
/// the number of leases, and the users and roles. Busy members are never at the same index, so each remembers the
/// hashes at the same round indexes, beside its newest.
/// <para>Members of different releases compare these hashes. If their input changes, so must the format of
/// <see cref="StateReport"/>.</para></summary>
public sealed class AppliedStates
{
    /// <summary>The distance between the indexes that are remembered.</summary>
    public const int Stride = 64;

    private readonly Lock _lock = new();
    private readonly StoreParts _store;

    // The last slot has the newest hash. An index of 0 marks an empty slot.
    private readonly ulong[] _indexes = new ulong[StateReport.HashesMax];
    private readonly uint[] _hashes = new uint[StateReport.HashesMax];
    private readonly uint[] _rightsHashes = new uint[StateReport.HashesMax];
    private ulong? _authRevision;
    private AuthHashes _authHashes;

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
            (_authRevision, _authHashes) = (auth.Revision, AuthHashes.Of(auth));
        uint hash = Append(_authHashes.Names, auth.IsEnabled ? 1 : 0);
        hash = Append(Append(hash, _store.Kv.CurrentRevision), Math.Max(0, _store.Kv.CompactRevision));
        hash = Append(Append(hash, _store.Leases.Count), _store.Leases.IdSum);
        ulong index = _store.Backend.ConsistentIndex;
        lock (_lock)
        {
            (_indexes[^1], _hashes[^1], _rightsHashes[^1]) = (index, hash, _authHashes.Rights);
            if (index % Stride != 0)
                return;
            int slot = (int)(index / Stride % (StateReport.HashesMax - 1));
            (_indexes[slot], _hashes[slot], _rightsHashes[slot]) = (index, hash, _authHashes.Rights);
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
                    hashes.Add(new StateHash(_indexes[slot], _hashes[slot], _rightsHashes[slot]));
            }
        }

        // A copy is marked before it is installed, so the mark is read last.
        return new StateReport(hashes, marks.IsCopy);
    }
}
