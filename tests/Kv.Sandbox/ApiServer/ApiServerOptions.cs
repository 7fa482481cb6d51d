using System.Net;
using Kv.Sandbox.ApiServer.Access;

namespace Kv.Sandbox.ApiServer;

/// <summary>Settings of the embedded API server.</summary>
internal sealed record ApiServerOptions
{
    public required string DataDirectory { get; init; }

    /// <summary>An address in 127/8. Service addresses use the same second octet.</summary>
    public required IPAddress Address { get; init; }

    /// <summary>Zero picks a free port.</summary>
    public int Port { get; init; }

    /// <summary>The signing key for service account tokens.</summary>
    public required byte[] TokenKey { get; init; }

    /// <summary>Static tokens and their users.</summary>
    public required IReadOnlyDictionary<string, Identity> Tokens { get; init; }

    public TimeSpan BookmarkInterval { get; init; } = TimeSpan.FromSeconds(30);
}
