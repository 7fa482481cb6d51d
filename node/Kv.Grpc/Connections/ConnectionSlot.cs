using System.Diagnostics;
using System.Net;
using System.Net.Sockets;
using Grpc.Core;
using Kv.Memory;

namespace Kv.Grpc;

/// <summary>One connection's share of a <see cref="ConnectionQuota"/>. Stored as a connection feature. Thread-safe.
/// </summary>
internal sealed class ConnectionSlot(ConnectionQuota quota, EndPoint? remote, Socket? socket, Action abort)
{
    // A connection is "modest" while its streams hold at most this much, which is enough for a few calls.
    private const int ModestBytes = 64 * 1024;

    private long _steps;
    private ClientProgress _progress;
    private int _silentChecks;
    private long _usedAt = Stopwatch.GetTimestamp();
    private int _idleBytes;
    private int _requests;
    private int _isEvicted;
    private volatile bool _isSpare;
    private volatile bool _waitsForClient;
    private volatile bool _isAsked;

    public EndPoint? Remote => remote;

    /// <summary>Set by the first call that needs it.</summary>
    public ClientIdentity? Client { get; set; }

    /// <summary>The names in the client's certificate. Set by the first call that needs them.</summary>
    public AuthContext? Peer { get; set; }

    /// <summary>Whether the connection arrived while its port was full, and has not been promoted since.</summary>
    public bool IsSpare
    {
        get => _isSpare;
        set => _isSpare = value;
    }

    public Socket? Socket => socket;

    public MemoryAccount Memory { get; } = new(quota.Memory);

    /// <summary>The memory of stream objects that are pooled for reuse. <see cref="IsModest"/> ignores it, so that a
    /// past burst does not count against the client.</summary>
    public int IdleBytes
    {
        get => Volatile.Read(ref _idleBytes);
        set => Volatile.Write(ref _idleBytes, value);
    }

    public bool IsModest => Memory.Streams.Bytes - IdleBytes <= ModestBytes;

    /// <summary>Whether new calls should be rejected. Modest connections may overdraw the budget by a quarter.
    /// </summary>
    public bool IsFull => IsModest ? IsOverdrawn : !Memory.Streams.HasRoom(0);

    /// <summary>Whether the connection must not allocate another stream object, even to reject a call with a status.
    /// </summary>
    public bool IsCrowded => IsOverdrawn && !IsModest;

    /// <summary>Whether a request is incomplete, or a response waits for flow-control credit. Streaming calls that the
    /// client has paused one by one do not count.</summary>
    public bool WaitsForClient
    {
        get => _waitsForClient;
        set => _waitsForClient = value;
    }

    /// <summary>Whether the member has not served the connection since the last check.</summary>
    public bool IsAsked => _isAsked;

    /// <summary>Whether a request other than a gRPC call is in progress.</summary>
    public bool IsBusy => Volatile.Read(ref _requests) > 0;

    /// <summary>When the connection was accepted, or last finished a request other than a gRPC call.</summary>
    public long UsedAt => Volatile.Read(ref _usedAt);

    public bool IsEvicted => Volatile.Read(ref _isEvicted) != 0;

    /// <summary>Called once when the connection must close. Must not block. By default, the socket is aborted.
    /// </summary>
    public Action? OnEvicted { get; set; }

    /// <summary>Drains or hangs up an HTTP/2 connection. Must not block.</summary>
    public Action<CloseStep>? OnClosing { get; set; }

    /// <summary>Asks the connection to call <see cref="Answer"/>. Must not block.</summary>
    public Action? OnChecked { get; set; }

    /// <summary>Whether other calls, of any connection, lack memory that this connection holds.</summary>
    public bool IsMemoryWanted => Memory.AreMessagesWanted || (!IsModest && Memory.Streams.IsWanted);

    private bool IsOverdrawn => quota.Memory.Streams.Bytes > quota.Memory.Streams.BytesMax / 4 * 5;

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

    /// <summary>Records progress: the client has read a part of a response, or sent a part of a request.</summary>
    public void CountStep() => Volatile.Write(ref _steps, _steps + 1);

    /// <summary>Whether the client has read or sent data since the check that <paramref name="last"/> recorded, which
    /// is then updated. Answering pings does not count.</summary>
    public bool HasProgressed(ref ClientProgress last)
    {
        (ClientProgress before, last) = (last, new ClientProgress(Volatile.Read(ref _steps), TcpState.Of(socket)));
        return last.Steps != before.Steps
            || (before.Tcp.HasUnsent && last.Tcp.AcknowledgedBytes != before.Tcp.AcknowledgedBytes);
    }

    /// <summary>Closes the connection if its client has stalled for <paramref name="checksMax"/> checks in a row, and
    /// other clients need the memory that it holds.</summary>
    public void CheckStall(int checksMax)
    {
        if (IsModest && Memory.MessageBytes == 0)
        {
            _silentChecks = 0;
            return;
        }

        bool isSilent = !HasProgressed(ref _progress) && (_progress.Tcp.HasUnsent || WaitsForClient);

        // A busy thread pool or a slow disk has held up the connection. That time does not count against the client.
        if (isSilent && _isAsked && !_progress.Tcp.HasUnsent)
            return;
        _silentChecks = isSilent ? Math.Min(_silentChecks + 1, checksMax) : 0;
        if (_silentChecks == checksMax && IsMemoryWanted)
            Evict(ConnectionLimit.Memory);
        else if (!_isAsked)
            Ask();
    }

    public void Answer(bool waitsForClient) => (_waitsForClient, _isAsked) = (waitsForClient, false);

    public void Evict(ConnectionLimit limit)
    {
        if (Interlocked.Exchange(ref _isEvicted, 1) != 0)
            return;
        quota.CountRefusal(limit, remote);
        (OnEvicted ?? abort)();
    }

    public void CountPausedStreams() => quota.CountRefusal(ConnectionLimit.Paused, remote);

    public void Abort() => abort();

    /// <summary>Called when the socket has been closed.</summary>
    public void Release() => quota.Release(this);

    private void Ask()
    {
        _isAsked = true;
        if (OnChecked is { } ask)
            ask();
        else
            ThreadPool.UnsafeQueueUserWorkItem(static slot => slot._isAsked = false, this, preferLocal: false);
    }
}
