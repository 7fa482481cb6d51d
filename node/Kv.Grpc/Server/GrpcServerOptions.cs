using Grpc.Core;

namespace Kv.Grpc;

/// <summary>The server's options, which cannot change after it starts. The defaults are etcd's.</summary>
public sealed record GrpcServerOptions
{
    /// <summary>The maximum total size of a request's headers, for both HTTP versions.</summary>
    internal const int HeadersMaxBytes = 64 * 1024;

    /// <summary>The maximum size of a received message after decompression: etcd's request limit of 1.5 MiB plus 512
    /// KiB of overhead.</summary>
    public int ReceiveMaxBytes { get; init; } = 1_572_864 + 524_288;

    /// <summary>The maximum number of concurrent calls on one connection, enforced by HTTP/2. etcd has no limit. This
    /// one is far above normal use; the budget bounds the memory of the streams.</summary>
    public int StreamsPerConnectionMax { get; init; } = 100_000;

    /// <summary>How long a connection may be idle before the server pings it.</summary>
    public TimeSpan KeepAlivePingDelay { get; init; } = TimeSpan.FromHours(2);

    /// <summary>How long the client has to answer a ping.</summary>
    public TimeSpan KeepAlivePingTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>How long a new connection has to send the bytes that identify its protocol.</summary>
    public TimeSpan FirstBytesTimeout { get; init; } = TimeSpan.FromSeconds(30);

    /// <summary>How long a client may stop sending a unary request, or reading its response, before the server ends the
    /// call.</summary>
    public TimeSpan ResponseStallTimeout { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>The clock for handshakes, keepalive pings, stalled HTTP/2 clients, call deadlines and the grace period
    /// of a stop. After that period, the last flush is limited in real time, so that disposal always ends.</summary>
    public TimeProvider Time { get; init; } = TimeProvider.System;

    /// <summary>Runs the periodic check of idle connections, which does not block.</summary>
    public TimeProvider Timers { get => field ?? Time; init; }

    /// <summary>The flow-control window of a connection: how many bytes the client may send before the server reads
    /// any.</summary>
    public int ConnectionWindowBytes { get; init; } = 4 * 1024 * 1024;

    public int StreamWindowBytes { get; init; } = 1024 * 1024;

    /// <summary>Called before each call. A status other than OK rejects the call with that status. By default all calls
    /// are admitted. Only the headers and the client of the call are known at that point.</summary>
    public Func<GrpcMethod, GrpcCall, Status>? Admission { get; init; }

    /// <summary>Returns a task that an admitted call must wait for before its handler runs, or null. If the task is
    /// cancelled, so is the call. By default no call waits.</summary>
    public Func<GrpcCall, Task?>? Hold { get; init; }

    /// <summary>Limits the memory of calls in flight, including in-process calls. Unlimited by default.</summary>
    public CallBudget? Budget { get; init; }

    /// <summary>Selects the priority methods, which the budget never rejects: those that keep the cluster alive or
    /// reduce its load. Called once per method.</summary>
    public Func<GrpcMethod, bool>? HasPriority { get; init; }

    /// <summary>Whether a method's handler does so little before its first wait that it may start on the thread that
    /// reads the connection.</summary>
    public Func<GrpcMethod, bool>? BeginsQuickly { get; init; }

    /// <summary>Decides when to pause reading requests. By default reading is never paused.</summary>
    public Backpressure? Backpressure { get; init; }

    /// <summary>Handles all non-gRPC requests. If null, they get 404.</summary>
    public PlainHttpMethod? PlainHttp { get; init; }

    /// <summary>An optional observer that is notified of every call.</summary>
    public ICallObserver? Observer { get; init; }

    /// <summary>Called when a handler throws anything other than an <see cref="RpcException"/> or a cancellation. The
    /// client gets only a generic error.</summary>
    public Action<string, Exception>? Faulted { get; init; }
}
