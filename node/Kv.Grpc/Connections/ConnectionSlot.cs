using System.Diagnostics;
using System.Net;

namespace Kv.Grpc;

/// <summary>One connection's share of a <see cref="ConnectionQuota"/>. Stored as a connection feature. Thread-safe.
/// </summary>
internal sealed class ConnectionSlot(ConnectionQuota quota, EndPoint? remote, Action abort)
{
    /// <summary>The quota's total changes in steps of this size, so that small calls do not share a counter.</summary>
    public const int GrainBytes = 1 << GrainBits;

    private const int GrainBits = 15;

    // A connection with a few calls holds less.
    private const int ModestBytes = 256 * 1024;

    private long _bytes;
    private long _usedAt = Stopwatch.GetTimestamp();
    private int _idleBytes;
    private int _requests;
    private int _isEvicted;
    private volatile bool _isSpare;

    public EndPoint? Remote => remote;

    /// <summary>Whether the connection arrived while its port was full, and has not been promoted since.</summary>
    public bool IsSpare
    {
        get => _isSpare;
        set => _isSpare = value;
    }

    public long Bytes => Volatile.Read(ref _bytes);

    /// <summary>The part of <see cref="Bytes"/> that is kept only for reuse. A client that was busy once is not a heavy
    /// one for that.</summary>
    public int IdleBytes
    {
        get => Volatile.Read(ref _idleBytes);
        set => Volatile.Write(ref _idleBytes, value);
    }

    /// <summary>Whether new calls should be rejected, so that a busy client need not lose its connection.</summary>
    public bool IsFull => Bytes > quota.BytesMax / 4 * 3 || IsCrowded;

    /// <summary>Whether even priority calls should be rejected. The port stays over its limit while the calls of closed
    /// connections wait for the Raft log, and closing more connections would not help.</summary>
    public bool IsCrowded => Bytes - IdleBytes > ModestBytes && quota.Bytes > quota.BytesMax;

    /// <summary>Whether a request other than a gRPC call is in progress.</summary>
    public bool IsBusy => Volatile.Read(ref _requests) > 0;

    /// <summary>When the connection was accepted or last finished such a request.</summary>
    public long UsedAt => Volatile.Read(ref _usedAt);

    public bool IsEvicted => Volatile.Read(ref _isEvicted) != 0;

    /// <summary>Called once when the connection must close. Must not block. By default, the socket is aborted.
    /// </summary>
    public Action? OnEvicted { get; set; }

    public void BeginRequest() => Interlocked.Increment(ref _requests);

    public void EndRequest()
    {
        Volatile.Write(ref _usedAt, Stopwatch.GetTimestamp());
        Interlocked.Decrement(ref _requests);
    }

    /// <summary>Moves a spare connection to its port's quota. If that is still full, counts a refusal.</summary>
    public bool TryPromote()
    {
        if (quota.TryPromote(this))
            return true;
        quota.CountRefusal(ConnectionLimit.Connections, remote);
        return false;
    }

    /// <summary>Records memory that the connection took, or released if negative.</summary>
    public void AddBytes(long bytes)
    {
        long now = Interlocked.Add(ref _bytes, bytes);
        long grains = (now >> GrainBits) - ((now - bytes) >> GrainBits);
        if (grains == 0)
            return;
        quota.AddBytes(grains * GrainBytes);

        // A closed connection frees its memory only as its handlers end. Others must not grow faster than that.
        if (grains > 0 && now - IdleBytes > ModestBytes && quota.Bytes - quota.BytesMax > quota.BytesMax / 4)
            Evict(ConnectionLimit.Memory);
    }

    public bool TryAddBytes(long bytes)
    {
        AddBytes(bytes);
        return !IsEvicted;
    }

    public void Evict(ConnectionLimit limit)
    {
        if (Interlocked.Exchange(ref _isEvicted, 1) != 0)
            return;
        quota.CountRefusal(limit, remote);
        (OnEvicted ?? abort)();
    }

    public void Abort() => abort();

    /// <summary>Called when the socket has been closed.</summary>
    public void Release() => quota.Release(this);
}
