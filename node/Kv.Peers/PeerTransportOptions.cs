using System.Net.Security;
using Kv.Files;
using Kv.Peers.Wire;

namespace Kv.Peers;

/// <summary>Options of the peer transport. The defaults match etcd's.</summary>
public sealed record PeerTransportOptions
{
    /// <summary>This member's peer URLs. They are sent with every request, so that a peer that does not know this
    /// member yet can reply.</summary>
    public required IReadOnlyList<string> PeerUrls { get; init; }

    /// <summary>Completes when this member accepts peer connections. Streams are not dialled before that, because a
    /// peer calls back to confirm this process.</summary>
    public Task Listening { get; init; } = Task.CompletedTask;

    /// <summary>This process's <see cref="PodName"/>; empty if it has none.</summary>
    public string Pod { get; init; } = "";

    /// <summary>Whether a request is refused unless its process is confirmed as the member that it names.</summary>
    public bool VerifiesProcesses { get; init; } = true;

    /// <summary>The timeout for the name lookup and TCP: one second plus the election timeout.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromSeconds(2);

    /// <summary>A stream that receives nothing for this long is considered dead. Senders write three heartbeats in this
    /// time.</summary>
    public TimeSpan ReadTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>How long data on a stream may wait without any of it reaching the peer.</summary>
    public TimeSpan WriteTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The delay between attempts to connect to a peer.</summary>
    public TimeSpan RedialInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>How often the round trip to a peer is measured.</summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromSeconds(4);

    /// <summary>The timeout for sending one message by POST, for every started 256 KiB. etcd has none.</summary>
    public TimeSpan PostTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a snapshot transfer may stall. etcd has no limit, and keeps the store's pages pinned while it
    /// waits.</summary>
    public TimeSpan SnapshotStallTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long the peer may take to store and check a snapshot after the last byte is sent, for every
    /// started GiB.</summary>
    public TimeSpan SnapshotAnswerTimeout { get; init; } = TimeSpan.FromMinutes(5);

    /// <summary>Called with the activity and the exception if a request or a snapshot finds corrupt data.</summary>
    public Action<string, CorruptDataException>? OnDamage { get; init; }

    public MessageStyle Style { get; init; } = MessageStyle.Etcd36;

    /// <summary>The queue capacity of each stream. Further messages are dropped.</summary>
    public int StreamQueueMax { get; init; } = 4096;

    /// <summary>The capacity of the POST queue, used when a peer has no stream. Further messages are dropped.
    /// </summary>
    public int PostQueueMax { get; init; } = 64;

    /// <summary>The limit on concurrent POST requests per peer.</summary>
    public int PostsMax { get; init; } = 4;

    /// <summary>The limit on concurrent outgoing snapshots. Further snapshots are reported as failed.</summary>
    public int SnapshotsMax { get; init; } = 16;

    /// <summary>The limit on concurrent incoming snapshots. Further snapshots are rejected. etcd has no limit.
    /// </summary>
    public int IncomingSnapshotsMax { get; init; } = 4;

    /// <summary>The limit on unknown senders that this member replies to. etcd has no limit.</summary>
    public int RemotesMax { get; init; } = 64;

    /// <summary>Returns the TLS options for an https peer, given its host. It is called for every connection, so
    /// certificates can be rotated. If null, no client certificate is sent and the system's CAs are trusted.</summary>
    public Func<string, Task<SslClientAuthenticationOptions>>? Tls { get; init; }

    public IPeerObserver Observer { get; init; } = new NoPeerObserver();

    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Runs the periodic checks of connections, which do not block.</summary>
    public TimeProvider Timers { get => field ?? Time; init; }
}
