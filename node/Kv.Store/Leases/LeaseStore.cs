using System.Buffers.Binary;
using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Google.Protobuf;

namespace Kv.Store.Leases;

/// <summary>The replicated state of all leases and their attached keys. It does not track time. Each lease is stored in
/// the <c>lease</c> bucket as a <c>leasepb.Lease</c> under its 8-byte big-endian ID. Attachments are rebuilt from the
/// keys when the store opens.
/// <para>Only the apply thread changes it. Any thread may check that a lease exists and list its keys, which are
/// guarded by a rarely contended lock.</para></summary>
public sealed class LeaseStore : ILeaseAttachments
{
    /// <summary>The longest a lease may be granted for, in seconds.</summary>
    public const long TtlMax = 9_000_000_000;

    /// <summary>The default of <see cref="KeysMax"/>. No other entry is applied during a revocation.</summary>
    public const int DefaultKeysMax = 1_000_000;

    private readonly long _ttlMin;
    private readonly Lock _keysLock = new();
    private readonly Backend _backend;
    private volatile ConcurrentDictionary<long, Lease> _leases;
    private AttachedKeys _keys;
    private int _count;

    /// <param name="ttlMin">The minimum TTL in seconds, which lets a lease survive a leader election. It depends on
    /// this member's flags, so it is never applied to stored TTLs. It affects only this member's proposals and expiry
    /// times.</param>
    public LeaseStore(Backend backend, long ttlMin, int keysMax = DefaultKeysMax)
    {
        _backend = backend;
        _ttlMin = ttlMin;
        KeysMax = keysMax;
        _keys = new AttachedKeys(keysMax);
        _leases = Load(backend);
    }

    /// <summary>The number of leases. Thread-safe.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>The sum of the leases' IDs, which members compare. Read it on the apply thread.</summary>
    public long IdSum { get; private set; }

    /// <summary>The limit on the keys of one lease. It is checked before a put is proposed, never when it is applied.
    /// </summary>
    public int KeysMax { get; }

    /// <summary>Whether any lease has reached <see cref="KeysMax"/>. Thread-safe.</summary>
    public bool IsAnyFull => _keys.FullLeaseCount > 0;

    /// <summary>Notified of grants and revocations. Set once, before any entry is applied.</summary>
    internal LeaseExpiryTracker? ExpiryTracker { get; set; }

    internal IEnumerable<Lease> Leases => _leases.Values;

    /// <summary>Validates a TTL as etcd's lessor does, both before proposing and when applying. Thread-safe.</summary>
    public static KvError CheckTtl(long ttl) => ttl > TtlMax ? KvError.LeaseTtlTooLarge : KvError.None;

    /// <summary>The TTL granted for a request for <paramref name="ttl"/>.</summary>
    public long GrantedTtl(long ttl) => Math.Max(ttl, _ttlMin);

    /// <summary>Adds a lease and returns its effective TTL in <paramref name="grantedTtl"/>.</summary>
    public KvError Grant(long id, long ttl, out long grantedTtl)
    {
        grantedTtl = GrantedTtl(ttl);
        if (id == 0)
            return KvError.LeaseNotFound; // 0 means "no lease" in a put
        if (CheckTtl(ttl) is var error and not KvError.None)
            return error;

        var lease = new Lease(id, ttl, grantedTtl, remainingTtl: 0);
        if (!_leases.TryAdd(id, lease))
            return KvError.LeaseExists;
        _count++;
        IdSum = unchecked(IdSum + id);
        Store(lease);
        ExpiryTracker?.OnGranted(lease);
        return KvError.None;
    }

    /// <summary>Returns 0 for a missing lease. Thread-safe.</summary>
    public int CountKeys(long id) => _leases.TryGetValue(id, out Lease? lease) ? lease.KeyCount : 0;

    /// <summary>Gets a lease's keys. Thread-safe, but outside the apply thread the result may become stale
    /// immediately.</summary>
    public bool TryGetKeys(long id, [NotNullWhen(true)] out byte[][]? keys, bool sorts = true)
    {
        keys = null;
        if (!_leases.TryGetValue(id, out Lease? lease))
            return false;
        lock (_keysLock)
        {
            keys = new byte[lease.IsRevoked ? 0 : lease.KeyCount][];
            int number = lease.FirstKey;
            for (int index = keys.Length - 1; index >= 0; index--)
                keys[index] = _keys.Next(ref number);
        }

        if (sorts)
            Array.Sort(keys, static (left, right) => left.AsSpan().SequenceCompareTo(right));
        return true;
    }

    /// <summary>Checks all keys of a lease, and returns the first error. If one range around them passes, they are not
    /// visited. A missing lease has no keys. Thread-safe.</summary>
    /// <param name="permissions">Identifies what the check allows. The next check with the same object visits only the
    /// keys that were attached in between.</param>
    public KvError CheckKeys(long id, KeyCheck check, object? permissions = null)
    {
        const int RememberedKeysMin = 64;
        if (!_leases.TryGetValue(id, out Lease? lease))
            return KvError.None;
        lock (_keysLock)
        {
            (byte[]? low, byte[]? high) = lease.Bounds;
            if (lease.IsRevoked || lease.KeyCount == 0)
                return KvError.None;
            if (low != high && check(low, high) == KvError.None && check(high, []) == KvError.None)
                return KvError.None;

            // One key is always checked, because a check can also fail for reasons other than the key.
            bool isKnown = permissions is not null && ReferenceEquals(permissions, lease.CoveredBy);
            int left = isKnown ? Math.Clamp(lease.NewKeyCount, 1, lease.KeyCount) : lease.KeyCount;
            KvError error = KvError.None;
            for (int number = lease.FirstKey; left > 0 && error == KvError.None; left--)
                error = check(_keys.Next(ref number), []);
            if (error == KvError.None && permissions is not null && lease.KeyCount >= RememberedKeysMin)
                (lease.CoveredBy, lease.NewKeyCount) = (permissions, 0);
            return error;
        }
    }

    /// <summary>Whether a put of this key would keep the lease within <see cref="KeysMax"/>. Thread-safe.</summary>
    public bool HasRoomFor(long id, ReadOnlySpan<byte> key)
    {
        if (!_leases.TryGetValue(id, out Lease? lease) || lease.KeyCount < KeysMax)
            return true;
        lock (_keysLock)
            return _keys.Find(key, out _) is var number and not AttachedKeys.None && _keys.LeaseAt(number) == lease;
    }

    /// <summary>Returns the number of keys on the largest lease. Thread-safe, but it visits every lease.</summary>
    public int CountLargest() => _leases.Select(static pair => pair.Value.KeyCount).DefaultIfEmpty().Max();

    /// <summary>Removes a lease. Its keys must have been deleted in the same entry, so that both changes commit
    /// together.</summary>
    public KvError Remove(long id)
    {
        if (!_leases.TryRemove(id, out Lease? lease))
            return KvError.LeaseNotFound;

        Invariant.Require(lease.KeyCount == 0);
        _count--;
        IdSum = unchecked(IdSum - id);
        lease.IsRevoked = true;
        Span<byte> key = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, id);
        _backend.Delete(StoreBucket.Lease, key);
        ExpiryTracker?.OnRevoked();
        return KvError.None;
    }

    /// <summary>Stores a lease's remaining TTL for the next leader. etcd persists it only if configured to or from
    /// cluster version 3.6. The difference is harmless, because the hash that members compare excludes leases.
    /// </summary>
    public KvError Checkpoint(long id, long remainingTtl)
    {
        if (!_leases.TryGetValue(id, out Lease? lease))
            return KvError.LeaseNotFound;
        lease.RemainingTtl = remainingTtl;
        Store(lease);
        return KvError.None;
    }

    public bool Exists(long lease) => _leases.ContainsKey(lease);

    public void Attach(long lease, ReadOnlySpan<byte> key)
    {
        bool exists = _leases.TryGetValue(lease, out Lease? target);
        Invariant.Require(exists);
        int number = _keys.Find(key, out int hash);
        if (number != AttachedKeys.None && _keys.LeaseAt(number) == target)
            return;
        lock (_keysLock)
        {
            if (number == AttachedKeys.None)
                _keys.Add(key.ToArray(), hash, target!);
            else
                _keys.Move(number, target!);
        }
    }

    public void Detach(ReadOnlySpan<byte> key)
    {
        // This runs for every deletion and every put without a lease, so it must be cheap when no key has a lease.
        int number = _keys.Count == 0 ? AttachedKeys.None : _keys.Find(key, out _);
        if (number == AttachedKeys.None)
            return;
        lock (_keysLock)
            _keys.Remove(number);
    }

    /// <summary>Replaces all leases with those of a snapshot. Keys are attached again when the key index is rebuilt.
    /// Call on the apply thread.</summary>
    internal void Restore(IBucketReader from)
    {
        foreach (Lease gone in _leases.Values)
        {
            gone.IsRevoked = true;
            ExpiryTracker?.OnRevoked();
        }

        // Readers skip revoked leases, whose lists refer to the old table.
        lock (_keysLock)
            _keys = new AttachedKeys(KeysMax);
        _leases = Load(from);
    }

    internal void StoreAll()
    {
        foreach ((_, Lease lease) in _leases)
            Store(lease);
    }

    /// <inheritdoc cref="Backend.TermBefore"/>
    internal ulong TermBefore(ulong term) => _backend.TermBefore(term);

    internal bool TryFind(long id, [NotNullWhen(true)] out Lease? lease) => _leases.TryGetValue(id, out lease);

    private ConcurrentDictionary<long, Lease> Load(IBucketReader from)
    {
        var leases = new ConcurrentDictionary<long, Lease>();
        IdSum = 0;
        from.ForEach(StoreBucket.Lease, (key, value) =>
        {
            Leasepb.Lease stored = Parse(from, key, value);
            var lease = new Lease(stored.ID, stored.TTL, GrantedTtl(stored.TTL), stored.RemainingTTL);
            leases[stored.ID] = lease;
            IdSum = unchecked(IdSum + stored.ID);
            ExpiryTracker?.OnGranted(lease);
        });
        _count = leases.Count;
        return leases;
    }

    private void Store(Lease lease)
    {
        Span<byte> key = stackalloc byte[sizeof(long)];
        BinaryPrimitives.WriteInt64BigEndian(key, lease.Id);
        var stored = new Leasepb.Lease { ID = lease.Id, TTL = lease.LoggedTtl, RemainingTTL = lease.RemainingTtl };
        _backend.Put(StoreBucket.Lease, key, stored.ToByteArray());
    }

    private static Leasepb.Lease Parse(IBucketReader from, ReadOnlySpan<byte> key, ReadOnlySpan<byte> value)
    {
        Leasepb.Lease stored = DamagedRow.Parse(Leasepb.Lease.Parser, value, from, StoreBucket.Lease, key);
        if (key.Length != sizeof(long) || BinaryPrimitives.ReadInt64BigEndian(key) != stored.ID)
            throw from.Damage(StoreBucket.Lease, key, $"lease {stored.ID:x} is stored under the wrong key");
        if (Math.Max(stored.TTL, stored.RemainingTTL) > TtlMax)
            throw from.Damage(StoreBucket.Lease, key, $"the TTL of lease {stored.ID:x} exceeds the maximum");
        return stored;
    }
}
