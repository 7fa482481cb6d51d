namespace Kv.Operator.Api;

/// <summary>The container names and flags that spec.pod must not use. Both the API server and the operator check
/// them.</summary>
public static class Reserved
{
    public const string RevocationVolume = "kv-revoked-clients";

    /// <summary>The container names that the operator reserves: the main container, and the init containers that only
    /// some pods have.</summary>
    public static readonly string[] Containers =
        ["kv-node", "restore", "detach", "keep-data", "keep-log", "place-log"];

    public static readonly string[] Volumes =
        ["data", "log", "tmp", "client-tls", "peer-tls", "jwt", "snapshot", RevocationVolume];

    /// <summary>Prefixes of the flags that would lose data, or change how the operator finds and reaches members.
    /// </summary>
    public static readonly string[] Flags =
    [
        "name", "data-dir", "data-marker", "wal-dir", "listen-", "initial-cluster", "initial-advertise-", "advertise-",
        "discovery", "force-new-cluster", "unsafe-", "config-file", "proxy", "version", "help", "strict-reconfig-check",
        "quota-backend-bytes", "auth-token=", "cert-file", "key-file", "trusted-ca-file", "client-cert-auth",
        "auto-tls", "peer-cert-", "peer-key-file", "peer-trusted-ca-file", "peer-client-", "peer-auto-tls",
    ];
}
