using System.Net;

namespace Kv.Grpc;

/// <summary>A listen address and its TLS settings. Without TLS settings, connections are plaintext.</summary>
public sealed record GrpcEndPoint(EndPoint Address, IServerTls? Tls = null)
{
    /// <summary>Whether a port with TLS also serves clients that do not start a handshake.</summary>
    public bool AllowsClearText { get; init; }

    /// <summary>Records the clients of a port that serves both kinds.</summary>
    public PortUsers? Users { get; init; }

    /// <summary>Until this completes, the port is bound but new connections wait in the kernel's backlog.</summary>
    public Task Ready { get; init; } = Task.CompletedTask;

    /// <summary>Limits the port's connections. Several ports can share a quota. Unlimited by default.</summary>
    public ConnectionQuota? Quota { get; init; }
}
